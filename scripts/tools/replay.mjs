// Runs a Go test in WebAssembly with the clock of the web site. scripts/replay makes go test call this script:
//
//   node replay.mjs GOROOT SEED PROGRAM [FLAGS]
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { Clock } from '../../cmd/site/static/clock.js';

const [root, seed, program, ...flags] = process.argv.slice(2);

const callbacks = []; // of finished calls to the module fs

/** Calls a function of the module fs at once. If Node chose when to call back, the disk would decide which goroutine runs next. */
function callAtOnce(name, ...args) {
  const done = args.pop();
  for (;;) {
    try {
      return callbacks.push(done.bind(null, null, fs[name + 'Sync'](...args)));
    } catch (error) {
      if (error.code !== 'EAGAIN') return callbacks.push(done.bind(null, error)); // after EAGAIN, the pipe to go test is only full for a moment
    }
  }
}
globalThis.fs = new Proxy(fs, { get: (_, name) => fs[name + 'Sync'] ? callAtOnce.bind(null, name) : fs[name] });
globalThis.path = path;
await import(pathToFileURL(path.join(root, 'lib/wasm/wasm_exec.js')));

const go = new Go(), clock = new Clock(go, Number(seed));
// The run must not depend on the name of the program, or on variables that differ between two terminals.
go.argv = ['test', ...flags];
go.env = Object.fromEntries(Object.entries(process.env).filter(([name]) => name.startsWith('PARKING_TEST_')));
go.exit = process.exit;
go.run(await WebAssembly.instantiate(await WebAssembly.compile(fs.readFileSync(program)), go.importObject));
while (callbacks.length || clock.next < Infinity) {
  if (callbacks.length) callbacks.shift()();
  else clock.fire();
}
go._pendingEvent = { id: 0 }; // all goroutines wait for ever; this event makes Go print them, and fail
go._resume();
