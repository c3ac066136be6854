// A link contains the scenario of a run (see run.js), the version of the site, and the digest of the run at its end.
import { VERSION } from './version.js';

const LONGEST = 4 * 3600e6; // microseconds of a run; repeating an idle hour takes about a minute
const LARGEST = 1 << 20; // bytes of a scenario

const convert = (bytes, how) => new Blob([bytes]).stream().pipeThrough(how);

/** Returns the part of a link that follows the address of the page. */
export async function encode(scenario) {
  const packed = await new Response(convert(JSON.stringify({ ...scenario, version: VERSION }), new CompressionStream('deflate'))).arrayBuffer();
  const text = btoa(Array.from(new Uint8Array(packed), byte => String.fromCharCode(byte)).join(''));
  return '#run=' + text.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/** Returns the scenario in a link, or throws an error with a sentence for the user. */
export async function decode(hash) {
  let scenario, size = 0;
  try {
    const text = /^#run=([\w-]+)/.exec(hash)[1]; // a mail program may have added a full stop
    const packed = Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), letter => letter.charCodeAt(0));
    const limit = new TransformStream({ transform: (chunk, next) => (size += chunk.length) > LARGEST ? next.error() : next.enqueue(chunk) });
    scenario = await new Response(convert(packed, new DecompressionStream('deflate')).pipeThrough(limit)).json();
    const times = [0, ...scenario.inputs.map(input => input.at), scenario.until];
    if (!scenario.setup || !times.every((time, i) => Number.isInteger(time) && time >= (times[i - 1] ?? 0))) throw new Error();
  } catch {
    throw new Error('This link is damaged, so the page started a new run. The link may have been cut short, so try copying it again.');
  }
  if (scenario.until > LONGEST) throw new Error('The run in this link is longer than four hours, so the page started a new run.');
  return scenario;
}

/**
 * Returns the scenario that this version of the site runs in place of a stored one, and a note if the run will differ.
 * source says where the scenario comes from. The scenario of a lesson names slides, which another version counts otherwise.
 */
export function adapt(scenario, source) {
  const { version, seed, setup } = scenario, origin = `This ${source} comes from another version of the site`;
  if (version === VERSION) return { scenario };
  if (setup.lesson && setup.answer === undefined) {
    const note = `${origin}. The slides may have changed, so the lesson starts over.`;
    return { scenario: { seed, setup: { lesson: setup.lesson }, inputs: [] }, note };
  }
  return { scenario, note: `${origin}. Its commands were replayed, but the run may differ.` };
}
