/**
 * Gives a canvas the resolution of the screen, and returns its drawing context. width and height are in CSS pixels. The
 * context draws in units, and unit is the number of CSS pixels in a unit.
 */
export function fitCanvas(canvas, width, height, unit = 1) {
  const ratio = Math.min(2, devicePixelRatio || 1), context = canvas.getContext('2d');
  canvas.width = Math.round(width * ratio);
  canvas.height = Math.round(height * ratio);
  context.setTransform(ratio * unit, 0, 0, ratio * unit, 0, 0);
  return context;
}

/** Reads the colours from the style sheet, which has a dark and a light theme. */
export function readTheme() {
  const style = getComputedStyle(document.documentElement), value = name => style.getPropertyValue('--' + name).trim();
  return {
    background: value('bg'), card: value('card'), line: value('line'), ink: value('ink'), soft: value('soft'), faint: value('faint'),
    bad: value('bad'), warn: value('warn'), good: value('good'), band: value('band'), bandInk: value('bandink'), sans: value('sans'),
    contents: [0, 1, 2, 3, 4].map(i => value('content' + i)),
  };
}
