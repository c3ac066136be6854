import test from 'node:test';
import { browser, reply } from './browser.js';
import { equal } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const page = await openPage(), c = connectCluster(page, ['larry', 'gary', 'harry']);
const $ = selector => document.querySelector(selector), line = $('#line'), press = (element, key) => element.dispatch('keydown', { key });
browser.draw();

test('buttons: each runs its command once, at a node that can answer', async () => {
  const sent = [], buttons = () => $('#actions').children.map(button => button.firstChild.textContent);
  browser.answers.command = ({ body }) => {
    sent.push(Object.values(JSON.parse(body)).join('> '));
    return reply('{"ok":true,"answer":""}');
  };
  const click = label => {
    page.render();
    $('#actions').children[buttons().indexOf(label)].click();
    return sent.splice(0).join();
  };
  c.add({ kind: 'gate', node: 'larry', gates: [2, 10, 9], on: true, why: 'new gate' });
  equal([1, 2, 3, 4].map(() => click('Let a vehicle in')), ['2', '9', '10', '2'].map(gate => `larry> gate ${gate} enter "B 52"`), 'vehicles use the gates in turn');
  const oldest = c.enter('larry', 'B 52');
  c.enter('gary', 'ZEBRA 7', { at: c.at + 10 });
  equal(click('Let a vehicle in'), 'larry> gate 9 enter "KITT"', 'a plate that is in no lot');
  equal(click('Let a vehicle out'), 'larry> gate 10 exit "B 52"', 'the vehicle that came first');
  c.leave('larry', oldest);
  equal(click('Let a vehicle out'), '', 'a button that is off');
  equal(click('Heal it'), '', 'nothing to heal');
  equal(click('Kill larry'), 'harry> kill-node larry', 'another node kills larry');
  for (let i = 0; i < 2; i++) {
    document.querySelector('.node[data-node="gary"]').click();
    equal([click('Pause gary'), click('Cut the network')], ['harry> pause gary 5s', 'gary> partition gary | harry larry'], 'the selected node');
    c.add({ kind: 'life', node: 'gary', turn: 'paused' });
    equal([click('Resume gary'), click('Heal it'), click('Check the promises')], ['harry> resume gary', 'harry> heal', 'harry> verdict'], 'a paused node');
    c.add({ kind: 'life', node: 'gary', turn: 'died' });
    equal([click('Start gary'), click('Pause gary'), click('Cut the network')], ['harry> restart gary', '', ''], 'a dead node');
    page.info.cannotRestart = true;
    equal(click('Kill gary'), '', 'a dead node that the page cannot start');
    page.info.cannotRestart = false;
    c.add({ kind: 'life', node: 'gary', turn: 'started', life: 'gary/' + i, spaces: 4 });
  }
  c.add({ kind: 'gate', node: 'gary', gates: [3], on: true, why: 'new gate' });
  equal([1, 2, 3].map(() => click('Let a vehicle in')), Array(3).fill('gary> gate 3 enter "B 52"'), 'a node with a gate of its own');
});

test('verdict: it takes the place of the buttons until the viewer closes it, or something happens', () => {
  const verdict = () => c.add({ kind: 'verdict', outcome: 'kept', checks: [{ name: 'vehicles', word: 'kept', level: 'kept', text: 'all are there' }], after: 500 });
  const isShown = () => {
    page.goLive();
    page.render();
    equal($('#actions').hidden, !$('#verdict').hidden, 'whether the buttons are hidden');
    return !$('#verdict').hidden;
  };
  for (let i = 0; i < 2; i++) {
    verdict();
    equal([isShown(), $('#verdict').querySelectorAll('.check').length], [true, 1], 'a new verdict');
    $('#verdict button').click();
    equal(isShown(), false, 'a closed verdict');
    verdict();
    equal(isShown(), true, 'the next verdict');
    c.enter('larry', 'V' + i);
    equal(isShown(), false, 'a verdict after which a vehicle came');
  }
  verdict();
  const x = c.add({ kind: 'gate', node: 'gary', gates: [], on: false, after: 100 }); // only lets time pass
  c.history.addNote('harry', x, 'has a leader', 'soft', ['harry ignored a pre-vote.']);
  equal([isShown(), page.position >= x], [true, true], 'a verdict after which a note came');
  page.go(x - 2);
  page.step(1);
  equal(page.position, x, 'where the arrow key stops');
  c.history.marks.pop();
  page.goLive();
});

test('time: the viewer goes back to each event and to the present, twice', () => {
  const events = new Set(page.history.stops).size, edge = page.edge;
  for (let round = 0; round < 2; round++) {
    const positions = [];
    for (let i = 0; i < events; i++) {
      press($('#diagram'), 'ArrowLeft');
      positions.push(page.position);
    }
    equal(new Set(positions).size, events, 'the number of moments');
    equal([page.mode, positions.every((x, i) => !i || x < positions[i - 1])], ['still', true], 'the mode, and whether each moment is earlier');
    for (let i = 0; i < events - 1; i++) press($('#diagram'), 'ArrowRight');
    equal(page.position, positions[0], 'the last event');
    press($('#diagram'), 'ArrowRight');
    equal([page.mode, page.position], ['live', edge], 'the present');
    press($('#diagram'), ' ');
    equal([page.mode, ($('#pause').click(), page.mode)], ['still', 'replay'], 'the space bar, and the button');
    press($('#diagram'), 'l');
    equal(page.mode, 'live', 'the key L');
  }
});

test('keys: Space pauses after a click on a button, but presses a button that the Tab key has reached', () => {
  const button = $('#actions button'), pauses = () => {
    page.goLive();
    const { defaultPrevented = false } = button.dispatch('keydown', { key: ' ' });
    return [page.isPaused, defaultPrevented];
  };
  button.dispatch('pointerdown');
  equal(pauses(), [true, true], 'after a click');
  press(button, 'Tab');
  equal(pauses(), [false, false], 'after the Tab key');
});

test('network: the keys and the mouse cut a link, and heal it', async () => {
  const sent = [], row = name => document.querySelector(`.node[data-node="${name}"]`);
  browser.answers.command = ({ body }) => {
    sent.push(JSON.parse(body).line);
    return reply('{"ok":true,"answer":""}');
  };
  const byKeys = (...keys) => {
    for (const key of ['c', ...keys, 'Enter']) press(row('larry'), key);
    return sent.splice(0);
  };
  const drag = to => {
    row('larry').dispatch('pointerdown', { button: 0, pointerId: 1, clientX: 0, clientY: 0 });
    browser.pointed = to && row(to);
    document.dispatch('pointermove', { pointerId: 1, clientX: 0, clientY: 100 });
    document.dispatch('pointerup', { pointerId: 1 });
    return sent.splice(0);
  };
  const names = page.rows.names.filter(name => name !== 'larry'), [first, second] = names;
  for (let i = 0; i < 2; i++) {
    equal([byKeys(), byKeys('ArrowDown'), byKeys('ArrowUp'), byKeys('ArrowDown', 'ArrowDown')], [first, second, second, first].map(name => [`link larry<>${name} cut`]), 'by keys');
    equal([drag(first), drag('larry'), drag(null)], [[`link larry<>${first} cut`], [], []], 'by mouse');
    equal(byKeys('Escape'), [], 'after Escape');
    for (const [x, y, isCutting] of [[7, 0, false], [0, 7, false], [8, 0, true], [0, -8, true]]) {
      row('larry').dispatch('pointerdown', { button: 0, pointerId: 1, clientX: 50, clientY: 50 });
      document.dispatch('pointermove', { pointerId: 2, clientX: 0, clientY: 0 });
      document.dispatch('pointermove', { pointerId: 1, clientX: 50 + x, clientY: 50 + y });
      equal([document.body.classList.contains('cutting'), !$('.tip').hidden], [isCutting, isCutting], `whether a drag by ${x}, ${y} begins a cut`);
      document.dispatch('pointercancel');
      equal([document.body.classList.contains('cutting'), $('.tip').hidden, page.cutter.from], [false, true, null], 'after the end of the drag');
      document.dispatch('pointerup', { pointerId: 1 });
    }
    row('larry').dispatch('pointerdown', { button: 2, pointerId: 1, clientX: 0, clientY: 0 });
    equal(page.cutter.pointer, null, 'the drag with another button');
    equal(sent.splice(0), [], 'commands of drags that ended early');
    c.add({ kind: 'fault', id: 'one', on: true, what: 'link', cut: [`larry>${first}`] });
    equal(byKeys(), [`link larry<>${first} cut`], 'if one direction is cut');
    c.add({ kind: 'fault', id: 'two', on: true, what: 'link', cut: [`${first}>larry`] });
    equal(byKeys(), [`heal larry<>${first}`], 'if both directions are cut');
    for (const id of ['one', 'two']) c.add({ kind: 'fault', id, on: false });
  }
});

test('time: the picture goes on from an earlier moment until it reaches the present', () => {
  for (let i = 0; i < 2; i++) {
    page.goLive();
    browser.draw();
    const edge = page.edge;
    page.go(edge - 20);
    equal(page.mode, 'still', 'at an earlier moment');
    $('#pause').click();
    const positions = [page.position];
    while (page.mode === 'replay') {
      browser.now += 50;
      browser.draw();
      positions.push(page.position);
      if (positions.length > 10) throw new Error(`the page does not reach the present: ${positions}`);
    }
    equal([page.mode, page.position >= edge, positions.length], ['live', true, 5], 'the present, and the number of pictures');
    equal(positions.every((x, n) => !n || x > positions[n - 1]), true, 'each picture is later');
  }
});

test('keys: other programs keep their shortcuts, and texts their letters', () => {
  for (const fields of [{ ctrlKey: true }, { metaKey: true }, { altKey: true }, { defaultPrevented: true }]) {
    document.body.dispatch('keydown', { key: ' ', ...fields });
    equal(page.mode, 'live', 'the mode after ' + Object.keys(fields));
  }
  press(line, ' ');
  press($('#pause'), ' ');
  equal(page.mode, 'live', 'the mode after blanks in the prompt and on a button');
  equal([$('#pause'), $('#actions').children[0]].map(button => press(button, 'Enter').defaultPrevented), [undefined, undefined], 'whether the page stops Enter on a button');
  press(document.body, '?');
  equal([$('#guide').isOpen, $('#raft').hidden], [true, true], 'the panel that explains the picture, without Raft');
  press(document.body, ' ');
  equal(page.mode, 'live', 'the mode after a blank while a panel is open');
  $('#guide button').click();
  const { zoom } = page;
  for (const key of ['+', '+', '-']) press(document.body, key);
  equal(Math.round(page.zoom / zoom * 10), 14, 'the zoom');
  press(document.body, '-');
  press(document.body, '/');
  equal(document.activeElement === line, true, 'the prompt has the focus');
  line.blur();
});

test('mouse: it explains things, follows changes, and moves in time', () => {
  const canvas = $('#diagram'), tip = $('.tip'), at = (x, y) => ({ clientX: x, clientY: y, pointerId: 1 });
  const draw = () => {
    page.goLive();
    page.render();
  };
  c.leave('larry', c.enter('larry', 'TWO', { at: c.at - 9 }));
  const change = c.enter('larry', 'TWO');
  for (let i = 0; i < 2; i++) {
    draw();
    const mark = page.history.marks.findLast(m => m.plate === 'TWO'), [x, y] = page.diagram.targets.where(mark);
    canvas.dispatch('pointermove', at(x, y));
    equal([tip.hidden, tip.firstChild.textContent, canvas.classList.contains('pointed')], [false, 'TWO came in at larry through gate 1.', true], 'the tip');
    canvas.dispatch('pointermove', at(x, 1e4));
    equal([tip.hidden, canvas.classList.contains('pointed')], [true, false], 'the tip beside all things');
    canvas.dispatch('pointerdown', at(x, y));
    canvas.dispatch('pointermove', at(x + 3, y));
    canvas.dispatch('pointerup', at(x + 3, y));
    equal([page.followed === mark, page.mode], [true, 'live'], 'the followed change after a click');
    page.render();
    equal($('#headline h1').textContent, 'TWO came in at larry through gate 1.', 'the headline about it');
    press(document.body, 'Escape');
    const { position } = page;
    canvas.dispatch('pointerdown', at(500, y));
    canvas.dispatch('pointermove', at(540, y));
    canvas.dispatch('pointerup', at(540, y));
    equal([Math.round((position - page.position) * page.scale), page.followed, page.mode], [40, null, 'still'], 'the moment after a drag');
    draw();
    const vehicle = document.querySelector('.lot[data-node="larry"]').querySelectorAll('.vehicle')
      .find(element => element.querySelector('b').textContent === 'TWO');
    for (const [enter, leave] of [['pointerover', 'pointerout'], ['focusin', 'focusout']]) {
      vehicle.lastChild.dispatch(enter);
      equal([tip.hidden, tip.firstChild.textContent], [false, 'TWO came in at larry through gate 1.'], 'the tip of a vehicle after ' + enter);
      vehicle.lastChild.dispatch(leave);
      equal(tip.hidden, true, 'whether the tip is hidden after ' + leave);
    }
    vehicle.click();
    equal(page.followed?.dots, [change.dot], 'the change after a click on the vehicle');
    page.follow(null);
  }
});

test('wheel: it moves in time, or changes how much time the diagram shows', () => {
  const turn = fields => {
    const before = [page.position, page.zoom], event = $('#diagram').dispatch('wheel', { deltaX: 0, deltaY: 0, ...fields });
    equal(event.defaultPrevented, true, 'whether the browser must not scroll');
    return [Math.round((page.position - before[0]) * page.scale), Math.sign(page.zoom - before[1])];
  };
  page.goLive();
  page.render();
  equal([turn({ deltaX: -50 }), turn({ deltaX: 20, deltaY: 19 }), turn({ deltaY: -40 }), turn({ deltaY: 40 })], [[-50, 0], [20, 0], [0, 1], [0, -1]], 'movement and zoom');
  equal([turn({ deltaX: 9, deltaY: -8, ctrlKey: true }), turn({ deltaX: 9, deltaY: 8, ctrlKey: true })], [[0, 1], [0, -1]], 'with the key Ctrl');
  page.goLive();
});

test('lots: each lot has as many spaces as its node reports', () => {
  const spaces = () => {
    page.goLive();
    page.render();
    return document.querySelector('.lot[data-node="larry"]').querySelectorAll('.space').length;
  };
  for (const [reported, drawn] of [[4, 4], [8, 8], [9, 7], [1, 1], [4, 4]]) {
    c.spaces = reported;
    c.change('larry', { what: 'set', key: 'spaces', value: reported });
    for (const vehicle of page.history.node('larry').vehicles()) c.leave('larry', vehicle);
    if (reported > 8) for (let i = 0; i < 12; i++) c.enter('larry', 'L' + i);
    equal(spaces(), drawn, `spaces of a lot with ${reported}`);
  }
});

test('rows: the row of a node that ended long ago disappears, and comes back with the node', () => {
  const rows = () => document.querySelectorAll('.node').map(row => row.dataset.node).sort().join();
  for (let i = 0; i < 2; i++) {
    equal([rows(), document.querySelectorAll('.lot').length], ['gary,harry,larry', 3], 'rows and lots');
    document.querySelector('.node[data-node="harry"]').click();
    c.add({ kind: 'life', node: 'harry', turn: 'died', after: 5000 });
    for (let n = 0; n < 3; n++) c.enter('larry', `LATE ${i} ${n}`);
    page.goLive();
    page.followPlate(`LATE ${i} 0`);
    equal(page.followed.plate, `LATE ${i} 0`, 'the followed change');
    page.history.forgetBefore(page.edge);
    page.history.changes.delete(page.followed.dots[0]);
    c.enter('larry', 'LATER ' + i);
    page.goLive();
    page.render();
    equal($('#headline h1').textContent, `LATER ${i} came in at larry through gate 1.`, 'the headline if the page has forgotten the followed change');
    page.follow(null);
    equal([rows(), document.querySelectorAll('.lot').length, page.lots.cards.size, page.controls.selected], ['gary,larry', 2, 2, 'gary'], 'rows and lots without harry');
    c.add({ kind: 'life', node: 'harry', turn: 'started', life: 'harry/' + i, spaces: 4 });
  }
});

test('overview: it marks the time that the diagram shows, and goes where the viewer clicks', () => {
  const { overview } = page, canvas = $('#overview'), drawn = {};
  Object.assign(overview.context, { roundRect: (left, _, width) => { drawn.box = [left, left + width]; }, fillRect: left => { drawn.mark = left; } });
  const show = () => {
    page.render();
    return [drawn.mark, ...drawn.box].map(Math.round);
  };
  for (let i = 0; i < 20; i++) {
    c.at += 1000;
    c.enter('larry', 'O' + i);
  }
  const { zoom } = page;
  page.zoomBy(8 / zoom);
  page.goLive();
  page.render();
  const width = Math.round((page.edge - overview.start) * overview.scale), shown = Math.round((page.area.right - page.area.left) / page.zoom * overview.scale);
  equal(show(), [Math.min(width - 1, 1440 - 3), width - shown, width], 'the mark and the box at the present');
  for (const x of [width - 100, shown + 50]) {
    canvas.dispatch('pointerdown', { clientX: x, pointerId: 1 });
    equal([page.mode, ...show()], ['still', x - 1, x - shown, x], 'the mark and the box after a click');
    canvas.dispatch('pointermove', { clientX: x - 20, buttons: 0, pointerId: 1 });
    equal(show()[0], x - 1, 'the mark after the pointer has moved without a button');
    canvas.dispatch('pointermove', { clientX: x - 20, buttons: 1, pointerId: 1 });
    equal(show()[0], x - 21, 'the mark after a drag');
  }
  page.goLive();
  page.zoomBy(zoom / 8);
});

test('overview: it has the colours of a new theme at once', () => {
  const pen = page.overview.linesContext, colours = new Set();
  pen.fillRect = () => colours.add(pen.fillStyle);
  page.render();
  const { theme } = page;
  page.theme = { ...theme, contents: ['new', 'new', 'new', 'new', 'new'] };
  colours.clear();
  page.render();
  equal([...colours], ['new'], 'the colours of the lines');
  page.theme = theme;
});

test('motion: the picture glides to the present, and rows to their places', () => {
  const tops = () => page.rows.rows.map(row => row.top), order = () => page.rows.rows.map(row => row.name).join(), steps = [];
  browser.isCalm = false;
  for (const [i, sides] of [[['larry', 'harry'], ['gary']], [['larry', 'gary'], ['harry']]].entries()) {
    page.goLive();
    for (let n = 0; n < 100; n++) {
      browser.now += 50;
      browser.draw();
    }
    const before = page.position, names = order();
    c.cut(...sides);
    const moments = [], places = [];
    do {
      browser.now += 20;
      browser.draw();
      moments.push(page.position);
      places.push(tops().join());
      if (moments.length > 1000) throw new Error('the picture does not come to rest');
    } while (page.position < page.edge || page.rows.isMoving);
    equal([moments[0] > before, moments[0] < page.edge, moments.every((x, n) => !n || x >= moments[n - 1] && x <= page.edge)], [true, true, true], 'whether the picture moves forwards, and not beyond the present');
    steps.push(new Set(places).size > 2, order() !== names);
    c.heal();
    c.at += 60_000;
    c.enter('larry', 'FAR ' + i);
  }
  equal(steps, [true, true, true, true], 'whether the rows glide to other places');
  browser.isCalm = true;
});

test('diagram: of many messages it draws some, and always the one that the viewer follows', () => {
  const drawn = kind => {
    page.goLive();
    page.render();
    const { lines, points } = page.diagram.targets;
    return [...lines, ...points].filter(target => target.kind === kind).map(target => target.item);
  };
  for (let i = 0; i < 700; i++) c.receive('gary', [c.enter('larry', 'P' + i % 50)], { sent: c.at });
  page.zoomBy(.01);
  const arrows = drawn('arrow'), marks = drawn('mark'), hidden = page.history.arrows.findLast(arrow => !arrows.includes(arrow));
  equal([arrows.length > 50, arrows.length < 700, marks.length > 100, marks.length < 2000], [true, true, true, true], `whether ${arrows.length} arrows and ${marks.length} marks are enough, and not too many`);
  page.follow(hidden);
  equal([drawn('arrow').includes(hidden), drawn('mark').length > marks.length], [true, true], 'whether the followed message is there, and all marks');
  page.follow(null);
  page.zoomBy(100);
});

test('headline: if the last other node dies and ran no gates, nothing stands below', () => {
  for (const name of page.history.names.filter(name => name !== 'larry')) {
    page.history.node(name).now.gates = [];
    c.add({ kind: 'life', node: name, turn: 'died' });
  }
  page.goLive();
  page.render();
  equal([$('#headline h1').textContent.includes('has died'), $('#headline p').textContent], [true, ''], 'the headline');
});

test('lots: a vehicle without a space stands beside the spaces, and one that came in twice says so', () => {
  page.clear();
  const c = connectCluster(page, ['larry'], { spaces: 2 });
  const made = ['X', 'Y', 'Y', 'Z'].map((plate, i) => ({ dot: `larry/1:${i}`, what: 'entry', plate, at: c.at + i, supersedes: [] }));
  c.add({ kind: 'change', node: 'larry', made, digest: 'd1', taken: 3, spaces: 2 });
  page.goLive();
  page.render();
  const cars = document.querySelector('.lot[data-node="larry"]').querySelectorAll('.vehicle');
  const describe = car => [car.querySelector('b').textContent, car.querySelector('i').textContent, car.classList.contains('extra')];
  equal(cars.map(describe), [['X', '', false], ['Y', '2×', false], ['Z', '', true]], 'the cars');
});
