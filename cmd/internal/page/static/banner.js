// The top of the page: the headline, the time of the moment shown, and a notice when the page is not live any more.
import { $, makeVerbatim, setText } from './dom.js';
import { describeChanges, describeWay } from './spread.js';
import { clock, duration } from './words.js';

export class Banner {
  constructor(page) { this.page = page; }

  render() {
    const { page } = this, { history, position, mode } = page, time = history.scale.time(position), hasNodes = history.nodes.size > 0;
    setText($('#cards'), history.subject.heading(position));
    setText($('#clock'), clock(time) + (mode === 'live' ? '' : `, ${duration(page.now - time)} ago`));
    // The page may have forgotten the followed change in the meantime.
    const headline = (page.followed && this.describeFollowed()) ?? history.headlines.at(position, mode !== 'still', page.isFullSpeed);
    const [what, more] = hasNodes ? ['Nothing has happened yet.', 'Let a vehicle in, or break something.'] : page.show.beginning ?? ['Looking for the nodes…', ''];
    setText($('#served span'), page.info.node ? `served by ${page.info.node}` : ''); // another node can have taken over
    this.showTitle(headline?.what ?? what);
    setText($('#headline p'), headline?.more ?? more);
  }

  /** Shows a headline. A long one has a smaller font, so that it does not need another line and push the rows down. */
  showTitle(text) {
    const title = $('#headline h1'), { width, small } = this.page.area ?? { width: Infinity };
    setText(title, text);
    // The number of letters gives an estimate of the width. Measuring the text takes longer than drawing the diagram.
    title.classList.toggle('long', small ? text.length * 13 > 2 * width : text.length * 19 > width - 330);
  }

  /** Describes the change that the viewer has clicked, and when each node got it. */
  describeFollowed() {
    const { history, followed, position } = this.page, changes = followed.dots.map(dot => history.changes.get(dot)).filter(Boolean);
    return changes.length ? { what: describeChanges(changes[0].node, changes), more: describeWay(history, changes[0], position) } : null;
  }

  /** If the page is not live any more, shows the reason and links to the pages of other nodes. */
  renderNotice() {
    const notice = $('#notice'), { history, info, server, stream } = this.page;
    notice.hidden = stream.isLive;
    if (stream.isLive) return;
    const reason = {
      silent: `${server}, which serves this page, is not responding.`,
      frozen: `${server}, which serves this page, is not responding. If it is paused, it keeps its port, and no node can take over.`,
      replaced: `${server} has restarted, and its page has a new address.`,
      stuck: `${server} answers, but its events are not arriving.`,
      refused: `${server} sends no events to this page${stream.refusal && ': ' + stream.refusal}.`,
    }[stream.problem];
    notice.replaceChildren(`Not live since ${clock(stream.now).slice(0, 8)}: ${reason}`);
    const others = [...history.nodes.values()].filter(node => node.name !== info.node && node.now.state === 'up' && node.now.page);
    others.forEach((node, i) => {
      if (!node.now.page.includes('?key=')) {
        notice.append(i ? ' or ' : ' For another page, type ');
        return setText(makeVerbatim('span', '', notice), `"parking ui ${node.name}"`);
      }
      notice.append(i ? ' or ' : ' Switch to the page served by ');
      Object.assign(makeVerbatim('a', '', notice), { href: node.now.page, textContent: node.name });
    });
  }
}
