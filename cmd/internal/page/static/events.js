// Reads the server-sent events that events.go writes. The browser's EventSource would do that, but it can't send the key.
import { fetchWithKey } from './key.js';

/**
 * Calls receive with each event and its ID, until the stream ends or signal is aborted.
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {(event: object, id?: string) => void} receive
 * @returns {Promise<Response | undefined>} the server's response if it refused to send events
 */
export async function readEvents(path, signal, receive) {
  let rest = ''; // the start of an event that the next chunk completes
  /** @param {string} chunk */
  const write = chunk => {
    const messages = (rest + chunk).split('\n\n');
    rest = messages.pop() ?? '';
    for (const message of messages) {
      if (signal.aborted) return; // the next stream repeats these events
      try {
        receive(JSON.parse(field(message, 'data') ?? ''), field(message, 'id'));
      } catch (error) {
        reportError(error); // a bug in the page isn't a broken connection
      }
    }
  };
  try {
    const reply = await fetchWithKey(path, { signal });
    if (!reply.ok) return reply;
    await reply.body?.pipeThrough(new TextDecoderStream()).pipeTo(new WritableStream({ write }));
  } catch {
    // The connection has broken, which ends the stream.
  }
}

/**
 * @param {string} message
 * @param {string} name
 */
const field = (message, name) => message.split('\n').find(line => line.startsWith(name + ': '))?.slice(name.length + 2);
