// What the keys do. The same table makes the help that the ? key opens.
import { $, make, makeVerbatim } from './dom.js';
import { shortcutOf, wasClicked } from './keyboard.js';

/** Returns the keys for each action, a text for the help, and a function. cutter.js and show.js handle keys without one. */
const keys = page => [
  [['ArrowLeft', 'ArrowRight'], 'go to the previous or next event', event => page.step(event.key === 'ArrowLeft' ? -1 : 1)],
  [[' '], 'pause, or resume from here', () => page.togglePause()],
  [['l'], 'go back to live', () => page.goLive()],
  [['+', '-'], 'zoom in or out', event => page.zoomBy(event.key === '+' ? 1.4 : 1 / 1.4)],
  [['Enter'], 'on the diagram: highlight the path of a change', event => {
    if (event.target.id === 'diagram') page.follow(page.pointer.latestMark);
  }],
  ...page.info.faults ? [[['c'], 'on a node: cut the network between this node and another one', null]] : [],
  [['Escape'], 'cancel that, close a panel, or leave the prompt', () => page.follow(null)],
  [['PageDown', 'PageUp'], 'play the next step of a session, or show earlier ones', null],
  ...page.moreKeys ?? [],
  [['/'], 'type a command; the up arrow brings back earlier ones', () => $('#line').focus()],
  [['?'], 'explain the picture and the keys', () => page.guide.open()],
];

const NAMES = { ArrowLeft: '←', ArrowRight: '→', ' ': 'Space', '-': '−', Escape: 'Esc', PageDown: 'PgDn', PageUp: 'PgUp', l: 'L', c: 'C' };

export function listenToKeys(page) {
  const table = keys(page), help = $('#keys');
  for (const [names, text] of table) {
    const term = make('dt', '', help);
    for (const name of names) makeVerbatim('kbd', '', term).textContent = NAMES[name] ?? name;
    make('dd', '', help).textContent = text;
  }
  $('#guide p').hidden = !page.info.faults;
  addEventListener('keydown', event => {
    const key = shortcutOf(event), { target } = event;
    if (event.defaultPrevented || document.querySelector(':popover-open')) return;
    // A click leaves the focus on its button, but the viewer means Space to pause. Only in a session does Space go on.
    if (key === ' ' && wasClicked(target) && !target.closest('#show')) target.blur();
    else if ([' ', 'Enter'].includes(key) && target.matches('button, a, select')) return; // they press it
    if (target.matches('input')) return;
    const action = table.find(([names]) => names.includes(key))?.[2];
    if (!action) return;
    event.preventDefault();
    action(event);
  });
}
