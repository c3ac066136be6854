// Runs the learner's five functions, and turns everything that can go wrong with them into a Mistake.

const PARAMETERS = {
  start: ['node', 'nodes', 'spaces'],
  enter: ['state', 'node', 'plate'],
  leave: ['state', 'node', 'plate'],
  merge: ['mine', 'theirs'],
  read: ['state'],
};
const MAX_SIZE = 1_000_000; // of a result, in characters of JSON; search.js has the rule for smaller ones
const MAX_LOGS = 100; // a browser takes long for each line of its console
const REPEATED_CALLS = 300;

/** A Mistake keeps the search from judging the code. Its message is a sentence; line and call say where, if that is known. */
export class Mistake extends Error {
  constructor(sentence, { line, call } = {}) {
    super(sentence);
    Object.assign(this, { line, call });
  }
}

class Impurity extends Error {}

// These stand in for the global names through which code could get randomness or the time.
const forbid = what => function () { throw new Impurity(what); };
const forbidAll = what => new Proxy(forbid(what), { get: forbid(what) });
const SHADOWS = {
  Math: Object.create(Math, { random: { value: forbid('randomness') } }),
  crypto: forbidAll('randomness'),
  Date: forbidAll('a clock'),
  performance: forbidAll('a clock'),
  Temporal: forbidAll('a clock'),
};

/** Returns a console that falls silent after MAX_LOGS calls. */
function limitConsole() {
  let calls = 0;
  const limit = method => (...values) => {
    if (++calls <= MAX_LOGS) console[method](...values);
    else if (calls === MAX_LOGS + 1) console.info(`The attack shows only the first ${MAX_LOGS} messages from your code.`);
  };
  return new Proxy({}, { get: (_, method) => limit(method) });
}

export function freeze(value) {
  if (typeof value === 'object' && value) for (const part of Object.values(value)) freeze(part);
  return Object.freeze(value);
}

export const formatCall = (name, values) => `${name}(${values.map(value => JSON.stringify(value)).join(', ')})`;

/** Returns the line of the learner's code in which an error arose. */
const findLine = error => Number(/learner-code:(\d+)/.exec(error?.stack)?.[1]) || undefined;

/** A syntax error has no stack. Browsers tell its line when they report it. */
function findReportedLine(error) {
  let line;
  const note = event => { line = event.lineno; event.preventDefault(); };
  globalThis.addEventListener?.('error', note, { once: true });
  globalThis.reportError?.(error);
  return line;
}

/** Tries a syntax error in a known line. WebKit reports the line of the call of eval instead. */
function reportsLines() {
  try {
    evaluate('\n'.repeat(999) + ')', {});
  } catch (error) {
    return findReportedLine(error) === 1000;
  }
}

function explain(error, who) {
  const line = findLine(error), place = line ? ` on line ${line}` : '';
  return new Mistake(error instanceof Impurity
    ? `${who} uses ${error.message}${place}, so stories can't be replayed: use the node's name and a counter in its state instead.`
    : `${who} fails${place}: ${error instanceof Error ? error.message : JSON.stringify(error)}.`.slice(0, 300), { line });
}

function explainSyntax(error, source) {
  const lines = source.trimEnd().split('\n'), line = findLine(error) ?? (reportsLines() ? findReportedLine(error) : undefined);
  if (line > lines.length) return new Mistake(`The code ends too early, on line ${lines.length}: close the open bracket or comment.`);
  const cause = /[‘’“”„]/.test(lines[line - 1]) ? 'it has curly quotes; use straight ones' : error.message;
  return new Mistake(`${line ? `Line ${line}` : 'The code'} has a syntax error: ${cause}.`, { line });
}

// Unlike new Function, eval adds no lines above the code. Strict mode makes a write to a frozen argument throw.
const evaluate = (script, names) =>
  new Function(...Object.keys(names), `'use strict'; return eval(this)`).call(script, ...Object.values(names));

/** Turns a module into a script with the same lines. It also returns the local names of `export { local as name }`. */
function removeExports(source) {
  const locals = {};
  const remove = (_, before, list, defaults, declaration) => {
    for (const [, local, name] of list?.matchAll(/([\w$]+)\s+as\s+(\w+)/g) ?? []) locals[name] = local;
    return before + (list?.replace(/.+/g, '') ?? (defaults && !declaration ? ';module.exports =' : ''));
  };
  const statement = /((?:^|[;}]|\*\/)\s*)export\b(?:(\s*\{[^}]*\})|( +default\b)(?=( +function +\w)?)|(?=\s+[a-z]))/gm;
  return { script: source.replace(statement, remove), locals };
}

function compile(source) {
  const { script, locals } = removeExports(source), module = { exports: {} };
  const functions = Object.keys(PARAMETERS).map(name => [name, locals[name] ?? name]).map(([name, local]) =>
    `${name}: typeof ${local} === 'function' ? ${local} : module.exports?.${name}?.bind?.(module.exports)`);
  try {
    return evaluate(`${script}\n;({ ${functions} })\n//# sourceURL=learner-code`,
      { ...SHADOWS, console: limitConsole(), module, exports: module.exports });
  } catch (error) {
    throw error instanceof SyntaxError ? explainSyntax(error, source) : explain(error, 'Your code');
  }
}

/** Names the first part of a value that JSON would lose or change. It gives up on a value with more parts than MAX_SIZE. */
function findFlaw(value) {
  for (let parts = [value], count = 0; parts.length;) {
    const part = parts.pop();
    if (part === null || typeof part === 'string' || typeof part === 'boolean' || Number.isFinite(part)) continue;
    if (typeof part !== 'object') return part === undefined || typeof part === 'number' ? String(part) : `a ${typeof part}`;
    const isArray = Array.isArray(part), prototype = Object.getPrototypeOf(part);
    if (!isArray && prototype && prototype !== Object.prototype) return `an instance of ${part.constructor?.name}`;
    const inner = isArray ? part : Object.values(part);
    if ((count += inner.length) > MAX_SIZE) return 'too much';
    if (isArray && Object.keys(part).length > part.length) return 'an array with named properties';
    for (const item of inner) parts.push(item);
  }
}

/** Returns a function's result as JSON, or throws the sentence that says why it has none. */
function toJSON(name, result) {
  if (result === undefined) throw new Mistake(`\`${name}\` returns undefined: end it with \`return\` and a value.`);
  const flaw = findFlaw(result), json = flaw ? '' : JSON.stringify(result);
  if (flaw === 'too much' || json.length > MAX_SIZE) {
    throw new Mistake(`The result of \`${name}\` contains itself, or has far more than 10,000 characters: store less and avoid duplicates.`);
  }
  if (!flaw) return json;
  throw new Mistake(`The result of \`${name}\` is not JSON because it contains ${flaw}: ` +
    'use only plain objects, arrays, strings, finite numbers, booleans and null.');
}

export class Code {
  firstCalls = [];

  /** onCall hears the name of a function before each call, because only another thread can end an endless loop. */
  constructor(source, onCall = () => {}) {
    this.onCall = onCall;
    this.functions = compile(source);
    const missing = Object.keys(PARAMETERS).find(name => !this.functions[name]);
    if (missing) throw new Mistake(`The code is missing \`function ${missing}(${PARAMETERS[missing].join(', ')})\`: add it.`);
  }

  /** Calls a function with frozen values, and returns its result as JSON. */
  call(name, ...values) {
    try {
      const json = toJSON(name, this.run(name, ...values));
      if (this.firstCalls.length < REPEATED_CALLS) this.firstCalls.push({ name, values, json });
      return json;
    } catch (error) {
      const mistake = error instanceof Mistake ? error : explain(error, `\`${name}\``); // a getter in the result can throw
      throw Object.assign(mistake, { call: formatCall(name, values) });
    }
  }

  /** Calls a function, and returns its result unchecked. */
  run(name, ...values) {
    this.onCall(name);
    try {
      return this.functions[name](...values);
    } catch (error) {
      const changed = error instanceof TypeError && this.findChangedArgument(name, values), line = findLine(error);
      if (!changed) throw explain(error, `\`${name}\``);
      throw new Mistake(`\`${name}\` changes its argument \`${changed}\`${line ? ` on line ${line}` : ''}: ` +
        `change a copy instead, such as \`structuredClone(${changed})\`.`, { line });
    }
  }

  /** Repeats a call with one unfrozen argument at a time. The error messages for a write differ between browsers. */
  findChangedArgument(name, values) {
    const succeeds = isThawed => {
      try {
        this.functions[name](...values.map((value, i) => isThawed(i) ? structuredClone(value) : value));
        return true;
      } catch {
        return false;
      }
    };
    return succeeds(() => true) && PARAMETERS[name].find((_, frozen) => !succeeds(i => i !== frozen));
  }

  /** Repeats the first calls. Their results differ if the code keeps something in a variable outside of its functions. */
  checkPurity() {
    for (const { name, values, json } of this.firstCalls.splice(0)) {
      if (this.call(name, ...values) === json) continue;
      throw new Mistake(`\`${name}\` returns different results for the same arguments: ` +
        'keep everything a node knows in its state, not in outer variables.', { call: formatCall(name, values) });
    }
  }
}
