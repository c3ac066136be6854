// Gives a Go program in WebAssembly a clock and random numbers of its own. The program gets both only through five
// functions that it imports, so no line of Go, Serf or Raft has to change. WebAssembly has only one thread. So the same
// seed repeats a run exactly, with the same order of all goroutines.
//
// Time passes only from one timer to the next. So a slow computer makes the program slower, but no timeout expires
// because of that.

export const START = Date.UTC(2026, 0, 1); // the time at which each program starts, in milliseconds since 1970
const TICK = 100; // nanoseconds that pass whenever the program reads the clock, because Go's runtime needs time to move

export class Clock {
  /** Call the constructor before you instantiate the program. go is an instance of the class Go of wasm_exec.js. */
  constructor(go, seed) {
    this.go = go;
    this.time = 0; // nanoseconds since START
    this.timers = new Map(); // by ID: the time at which the program wants to go on
    let lastID = 0, state = seed >>> 0;
    const random = () => { // SplitMix32
      let z = state = state + 0x9e3779b9 | 0;
      z = Math.imul(z ^ z >>> 16, 0x21f0aaad);
      z = Math.imul(z ^ z >>> 15, 0x735a2d97);
      return z ^ z >>> 15;
    };
    // The arguments and the results of each function are on Go's stack, behind the address sp.
    const get = at => Number(go.mem.getBigInt64(at, true)), set = (at, value) => go.mem.setBigInt64(at, BigInt(value), true);
    const functions = {
      nanotime1: sp => set(sp + 8, 1e9 + (this.time += TICK)), // for Go, the time 0 means "never"
      walltime: sp => {
        set(sp + 8, START / 1000 + Math.floor(this.time / 1e9));
        go.mem.setInt32(sp + 16, this.time % 1e9, true);
      },
      scheduleTimeoutEvent: sp => {
        this.timers.set(++lastID, this.time + get(sp + 8) * 1e6);
        go.mem.setInt32(sp + 16, lastID, true);
      },
      clearTimeoutEvent: sp => this.timers.delete(go.mem.getInt32(sp + 8, true)),
      getRandomData: sp => {
        for (let at = get(sp + 8), end = at + get(sp + 16); at < end; at++) go.mem.setUint8(at, random());
      },
    };
    for (const [name, f] of Object.entries(functions)) go.importObject.gojs['runtime.' + name] = sp => f(sp >>> 0);
  }

  /** The time of the next timer, or Infinity. */
  get next() { return Math.min(...this.timers.values()); }

  /** Jumps to the next timer, and runs the program until all its goroutines wait again. */
  fire() {
    const { next } = this;
    this.timers.delete([...this.timers].find(([, at]) => at === next)[0]);
    this.time = Math.max(this.time, next);
    this.go._resume();
  }
}
