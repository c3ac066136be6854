// Runs the learner's five functions, and turns everything that can go wrong with them into a Mistake.

const PARAMETERS = {
  start: ['node', 'nodes', 'spaces'],
  enter: ['state', 'node', 'plate'],
  leave: ['state', 'node', 'plate'],
  merge: ['mine', 'theirs'],
  read: ['state'],
};
const MAX_SIZE = 10_000; // of a result, in characters of JSON
const TIME_LIMIT = 1500; // for all calls together, in milliseconds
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

export function freeze(value) {
  if (typeof value === 'object' && value) for (const part of Object.values(value)) freeze(part);
  return Object.freeze(value);
}

export const formatCall = (name, values) => `${name}(${values.map(value => JSON.stringify(value)).join(', ')})`;

/** Returns the line of the learner's code in which an error arose. */
function findLine(error) {
  let line = Number(/learner-code:(\d+)/.exec(error?.stack)?.[1]) || undefined;
  if (line || !(error instanceof SyntaxError)) return line;
  // A syntax error has no stack. Browsers tell its line when they report it.
  const note = event => { line = event.lineno; event.preventDefault(); };
  globalThis.addEventListener?.('error', note, { once: true });
  globalThis.reportError?.(error);
  return line;
}

function explain(error, who) {
  const line = findLine(error), place = line ? ` in line ${line}` : '';
  return new Mistake(error instanceof Impurity
    ? `${who} uses ${error.message}${place}, so no story would repeat: use the node's name and a counter in its state instead.`
    : `${who} fails${place}: ${error instanceof Error ? error.message : JSON.stringify(error)}.`.slice(0, 300), { line });
}

function explainSyntax(error, source) {
  const lines = source.trimEnd().split('\n'), line = findLine(error);
  if (line > lines.length) return new Mistake(`The code ends too early, in line ${lines.length}: close the open bracket or comment.`);
  const cause = /[‘’“”„]/.test(lines[line - 1]) ? 'it has typographic quotes; type straight ones' : error.message;
  return new Mistake(`${line ? `Line ${line}` : 'The code'} has a syntax error: ${cause}.`, { line });
}

function compile(source) {
  const functions = Object.keys(PARAMETERS).map(name => `${name}: typeof ${name} === 'function' && ${name}`);
  // Unlike new Function, eval adds no lines above the code. Strict mode makes a write to a frozen argument throw.
  const evaluate = new Function(...Object.keys(SHADOWS), `'use strict'; return eval(this)`);
  try {
    return evaluate.call(`${source}\n;({ ${functions} })\n//# sourceURL=learner-code`, ...Object.values(SHADOWS));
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
    parts.push(...inner);
  }
}

/** Returns a function's result as JSON, or throws the sentence that says why it has none. */
function toJSON(name, result) {
  if (result === undefined) throw new Mistake(`\`${name}\` returns undefined: end it with \`return\` and a value.`);
  const flaw = findFlaw(result), json = flaw ? '' : JSON.stringify(result);
  if (flaw === 'too much' || json.length > MAX_SIZE) {
    throw new Mistake(`The result of \`${name}\` contains itself, or has more than ${MAX_SIZE.toLocaleString('en')} characters: ` +
      'keep less, and nothing twice.');
  }
  if (!flaw) return json;
  throw new Mistake(`The result of \`${name}\` is not JSON, because it has ${flaw}: ` +
    'use only plain objects, arrays, strings, finite numbers, booleans and null.');
}

export class Code {
  firstCalls = [];
  began = performance.now();
  spent = 0; // in calls

  /** onCall hears the name of a function before each call, because only another thread can end an endless loop. */
  constructor(source, onCall = () => {}) {
    this.onCall = onCall;
    this.functions = compile(source);
    const missing = Object.keys(PARAMETERS).find(name => !this.functions[name]);
    if (missing) throw new Mistake(`The code lacks \`function ${missing}(${PARAMETERS[missing].join(', ')})\`: add it.`);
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
    const before = performance.now();
    // A slow computer slows the search as much as the calls. So only calls that also take most of the time are too slow.
    if (this.spent > TIME_LIMIT && this.spent > (before - this.began) / 2) {
      throw new Mistake('Your functions are too slow for the thousands of calls of an attack: let each do less, and log nothing.');
    }
    this.onCall(name);
    try {
      return this.functions[name](...values);
    } catch (error) {
      const changed = error instanceof TypeError && this.findChangedArgument(name, values), line = findLine(error);
      if (!changed) throw explain(error, `\`${name}\``);
      throw new Mistake(`\`${name}\` changes its argument \`${changed}\`${line ? ` in line ${line}` : ''}: ` +
        `change a copy instead, such as \`structuredClone(${changed})\`.`, { line });
    } finally {
      this.spent += performance.now() - before;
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
        'keep all that a node knows in its state, and nothing in outer variables.', { call: formatCall(name, values) });
    }
  }
}
