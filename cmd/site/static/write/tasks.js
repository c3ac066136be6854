// The tasks, by the name that follows # in the address. Each has its texts, in which backticks mark code, and:
//
//   plates, spaces   what the attack uses
//   counts           whether read returns the number of entries, instead of the plates
//   hasLimit         whether enter may refuse, and must keep the cars within the spaces
//   first, answer    plausible wrong code, and right code
//   smallAnswer      right code without tombstones, with which a success compares the size of the state; optional
import count from './tasks/count.js';
import lastSpace from './tasks/last-space.js';
import list from './tasks/list.js';

export const TASKS = { count, list, 'last-space': lastSpace };
