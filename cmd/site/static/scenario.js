// Makes the scenario of a new run.

/** The number of this page's lesson, or 0 in free play. */
export const lesson = Number(/** @type {HTMLElement} */ (document.querySelector('#loading')).dataset.lesson);
const SETUP = lesson ? { lesson } : { spaces: 6, spreadsGates: true, vehicles: ['TAXI', 'VAN'] };

/**
 * Returns a setup under a ledger. Raft needs disks to outlive a majority of its nodes; the setups of earlier versions have none.
 * @param {object} setup
 * @param {string} ledger
 */
export const underLedger = (setup, ledger) => ({ ...setup, ledger, hasDisks: ledger === 'raft' });

/** @param {{ ledger?: string, answer?: string }} options */
export const newScenario = ({ ledger, ...more } = {}) => ({
  seed: crypto.getRandomValues(new Uint32Array(1))[0], setup: ledger ? underLedger(SETUP, ledger) : { ...SETUP, ...more }, inputs: [],
});
