// Loads a page's scripts, and explains why if the page can't start. Each page names its main script in a modulepreload link,
// and has a status box with a paragraph and a progress bar.
//
// This file has to run where the others don't. So it is a classic script, which browsers accept with almost any content type,
// and it avoids recent syntax. It isn't inline, because a Content-Security-Policy may forbid that.
'use strict';
{
  const PATIENCE = 20000; // milliseconds of silence from the server before we mention it
  const REFERENCE = /[\w./-]+\?v=[0-9a-f]{12}|parking-[0-9a-f]{12}\.wasm\.gz/g; // see versions.go
  const PUBLISHER = 'Ask whoever published the site to';

  const build = new URL(/** @type {HTMLScriptElement} */ (document.currentScript).src).search;
  const box = /** @type {HTMLElement} */ (document.querySelector('#loading, #status'));
  const [words] = box.getElementsByTagName('p'), [bar] = box.getElementsByTagName('progress');
  const stallNotice = document.createElement('p');
  let stallTimer = 0;
  let violatedDirective = '';

  /** @typedef {{ message?: string, advice?: string }} Failure If it has advice, its message is the real cause. */

  /**
   * Returns what is wrong with the server's reply for a file, if anything.
   * @param {URL} url
   * @param {Response} reply
   */
  function checkReply(url, { ok, status, headers }) {
    const name = url.pathname, type = (headers.get('Content-Type') || 'no type').split(';')[0].toLowerCase();
    if (status === 404 || status === 410) return `the server doesn’t have ${name} (error ${status}). ${PUBLISHER} upload all its files.`;
    if (status === 401 || status === 403) {
      return `the server refuses to send ${name} (error ${status}). If the site has a login, reload the page to log in again. ` +
        `Otherwise, ${PUBLISHER.toLowerCase()} check the file’s permissions.`;
    }
    if (!ok) return `the server returned error ${status} for ${name}. Wait a moment, then reload the page.`;
    const wanted = name.endsWith('.js') ? 'javascript' : name.endsWith('.css') ? 'css' : '';
    if (type.includes(wanted)) return undefined;
    if (type === 'text/html') return `the server sends a web page in place of ${name}. ${PUBLISHER} upload all its files.`;
    return `the server sends ${name} as ${type}. ${PUBLISHER} serve such files as text/${wanted}.`;
  }

  /**
   * Fetches a file and everything it refers to, and returns the first problem. Browsers don't reveal why an import has failed,
   * so this is the only way to find out. It also replaces any damaged copies in the browser's cache.
   * @param {URL} url
   * @param {Set<string>} seen
   * @returns {Promise<string | undefined>}
   */
  async function inspect(url, seen) {
    if (seen.has(url.href)) return undefined;
    seen.add(url.href);
    const isPage = seen.size === 1, isProgram = url.pathname.endsWith('.gz'), request = new AbortController();
    const timer = setTimeout(() => request.abort(), PATIENCE);
    let text;
    try {
      const reply = await fetch(url, { cache: isProgram ? 'no-store' : 'reload', signal: request.signal });
      const problem = checkReply(url, reply);
      if (problem || isProgram) return problem;
      text = await reply.text();
    } catch {
      return 'the server isn’t responding. Check your connection, then reload the page.';
    } finally {
      clearTimeout(timer);
      request.abort(); // the program's status is enough
    }
    if (isPage && !text.includes(build)) return 'the site has changed since you opened this page. Reload the page.';
    const problems = await Promise.all((text.match(REFERENCE) || []).map(name => inspect(new URL(name, url), seen)));
    return problems.find(Boolean);
  }

  /**
   * Returns the cause of a failure and its remedy, worded to follow a colon.
   * @param {Failure} failure
   */
  async function diagnose({ message, advice }) {
    if (advice) return `${message}. ${advice}`;
    if (location.protocol === 'file:') return 'it was opened as a file. Open it from a web server.';
    if (origin === 'null') {
      return `it is in a sandbox without allow-same-origin. Open it in its own tab, or ${PUBLISHER.toLowerCase()} allow that.`;
    }
    const problem = await inspect(new URL(location.href), new Set());
    await new Promise(done => setTimeout(done, 50)); // a blocked request fails before the browser reports the violation
    if (violatedDirective) {
      return `its Content-Security-Policy blocks it (${violatedDirective}). ${PUBLISHER} change the policy as parking’s manual describes.`;
    }
    if (problem) return problem;
    if (!('popover' in HTMLElement.prototype)) return 'this browser is too old. Use a recent Chrome, Edge, Firefox or Safari.';
    return `${message || 'one of its files was lost or damaged'}. Reload the page. ` +
      `If that doesn’t help, ${PUBLISHER.toLowerCase()} upload it again.`;
  }

  /**
   * Returns the site's style sheets that aren't in effect, whether they have failed or are still on their way.
   * @param {boolean} trustsUnreadable A sheet is unreadable if it has failed, but also if it was redirected to another origin.
   */
  function findMissingStyles(trustsUnreadable = false) {
    const links = /** @type {NodeListOf<HTMLLinkElement>} */ (document.querySelectorAll(`link[rel=stylesheet][href$="${build}"]`));
    return [...links].filter(link => {
      try {
        return !link.sheet || !link.sheet.cssRules.length;
      } catch {
        return !trustsUnreadable;
      }
    });
  }

  /** Waits for the style sheets, and requests the missing ones once more. */
  async function loadStyles() {
    if (origin === 'null') return; // a file or a sandbox can't inspect them, and won't get far anyway
    while (findMissingStyles().length && document.readyState !== 'complete' && !stallNotice.isConnected) {
      await new Promise(done => setTimeout(done, 10));
    }
    const missing = findMissingStyles();
    if (!missing.length) return;
    box.style.cssText = 'position: fixed; z-index: 9; inset: 0; padding: 2rem; background: Canvas; color: CanvasText';
    // Unlike the original, a link that a script has added doesn't keep the browser from showing the page.
    await Promise.all(missing.map(link => new Promise((onload, onerror) => {
      link.replaceWith(Object.assign(link.cloneNode(), { onload, onerror }));
    })));
    if (findMissingStyles(true).length) throw new Error('a style sheet is missing');
    box.style.cssText = '';
  }

  /** Restarts the wait for the server. A page removes the class "fetching" from its box while it needs nothing from the server. */
  function noteProgress() {
    stallNotice.remove();
    clearTimeout(stallTimer);
    stallTimer = setTimeout(() => box.classList.contains('fetching') && bar.after(stallNotice), PATIENCE);
  }

  /**
   * Shows why the page can't run. Only the first failure counts, because it often causes others.
   * @param {Failure} failure
   */
  async function showFailure(failure) {
    if (document.body.classList.contains('failed')) return;
    document.body.classList.add('failed');
    box.classList.remove('fetching');
    box.hidden = false;
    bar.hidden = true;
    words.textContent = 'Something went wrong. Looking for the cause…';
    words.textContent = `This page can’t run: ${await diagnose(failure)}`;
  }

  async function load() {
    words.textContent = words.dataset.loading || 'Loading the page…';
    words.classList.remove('unstarted');
    bar.hidden = false;
    box.classList.add('fetching');
    stallNotice.textContent = 'The server has sent nothing for a while. Keep waiting, or check your connection and reload the page. ' +
      `If it always stops here, ${PUBLISHER.toLowerCase()} upload it again.`;
    noteProgress();
    new PerformanceObserver(noteProgress).observe({ entryTypes: ['resource'] });
    new MutationObserver(noteProgress).observe(bar, { attributes: true });
    await loadStyles();
    await import(/** @type {HTMLLinkElement} */ (document.querySelector(`link[rel=modulepreload][href$="${build}"]`)).href);
  }

  document.addEventListener('securitypolicyviolation', ({ disposition, blockedURI, effectiveDirective }) => {
    const isOurs = blockedURI.startsWith(origin) || blockedURI === 'trusted-types-sink';
    if (disposition === 'enforce' && isOurs && !violatedDirective) violatedDirective = effectiveDirective;
  });
  Object.assign(self, { diagnose, showFailure });
  load().catch(error => {
    console.error(error);
    showFailure({});
  });
}
