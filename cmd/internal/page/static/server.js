// The process that serves this page. No other module of the page uses the network, so the page also works with other
// sources of events that have the members now, isLive, command, next, skipTo and story.
import { fetchWithKey } from './key.js';
import { Stream } from './stream.js';

const post = (path, request) =>
  fetchWithKey(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(request) });

export class Server extends Stream {
  constructor(page) {
    super(page.info, event => page.add(event), () => {
      page.banner.renderNotice();
      page.isDirty = true;
    });
    this.page = page;
  }

  /** Runs a command at the prompt of a node. Returns whether it has succeeded, as ok, and its answer. */
  command(node, line) {
    const { server } = this.page, [, target] = /(?:kill[-_]node|restart)\s+(\S+)\s*$/i.exec(line) ?? [];
    const failure = this.isLive && target === server ? { ok: true, answer: `${server} exited before it could relay the answer` }
      : { ok: false, answer: `${server} does not answer` };
    return post('command', { node, line }).then(async r => parseReply(await r.text(), `${server} responded with error ${r.status}`))
      .catch(() => failure);
  }

  /** Plays the step on a slide. text is the viewer's prediction. Fails if the request does not arrive. */
  next(slide, text) { return post('next', { slide, text }); }

  /** Plays all steps up to a later slide. */
  skipTo(shown) { return post('next', { skipTo: shown }); }

  /** Returns a session that repeats what has happened, as the answer of a command. */
  story() {
    return fetchWithKey('story.park').then(async reply => ({ ok: reply.ok, answer: await reply.text() }))
      .catch(() => ({ ok: false, answer: `${this.page.server} does not answer.` })); // also if the connection breaks within the answer
  }
}

/** Returns an answer of the server as an object. If the server refuses a request, the answer can be a plain text. */
function parseReply(text, problem) {
  try {
    return JSON.parse(text);
  } catch {
    return { ok: false, answer: text.trim() || problem };
  }
}
