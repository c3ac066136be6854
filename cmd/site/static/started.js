// Hands the worker and the first run from start.js to the scripts that it loads. They pass through a global because, if the site
// is updated while the page loads, newer scripts would import start.js under a new address and start a second worker.

/** @typedef {{ worker: Worker, early: object[], first: { scenario: object } }} Started early holds the worker's reports so far. */

const { parkingStart } = /** @type {typeof globalThis & { parkingStart: Promise<Started> }} */ (globalThis);
export const { worker, early, first } = await parkingStart;
