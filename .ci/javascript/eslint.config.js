import js from '@eslint/js';
import globals from 'globals';

/** @type {import('eslint').Linter.Config[]} */
export default [
  js.configs.recommended,
  { rules: { 'no-unused-vars': ['error', { argsIgnorePattern: '^_' }] } }, // a method that subclasses replace names its parameters
  // Tests run in Node with a fake browser. For a source file, tsc knows which of the two it has.
  { languageOptions: { globals: { ...globals.browser, ...globals.serviceworker, ...globals.node } } },
];
