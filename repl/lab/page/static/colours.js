const COLOURS = 5; // if the nodes have more than 5 different lots at once, some share the last colour

/** Chooses a colour for each content of the lot. Nodes have the same colour only while they have the same content. */
export class Colours {
  constructor() {
    this.contents = new Map(); // the ID of the content, by digest and by the content that a node has reported
    this.all = new Map(); // the colours, by ID
  }

  /**
   * Returns the ID of what a node has in its lot. The nodes report the content, which does not depend on the gates.
   * Nodes of earlier versions report only the digest, which covers the gates, too.
   */
  identify({ digest, content = digest }) {
    const id = this.contents.get(digest) ?? this.contents.get(content) ?? content ?? '';
    for (const key of [digest, content]) if (key) this.contents.set(key, id);
    return id;
  }

  /** Returns the colour of a node's new content. running are all running nodes, which the viewer compares. */
  pick(content, node, running) {
    const used = new Set(running.filter(n => n !== node && n.now.content !== content).map(n => n.now.colour));
    let colour = this.all.get(content);
    if (colour === undefined || used.has(colour)) {
      colour = 0;
      while (colour < COLOURS - 1 && (used.has(colour) || colour === node.now.colour)) colour++; // a change must become visible
      this.all.set(content, colour);
    }
    return colour;
  }

  /** Forgets all contents except the given ones. */
  keep(contents) {
    for (const [key, id] of this.contents) if (!contents.has(id)) this.contents.delete(key);
    for (const id of this.all.keys()) if (!contents.has(id)) this.all.delete(id);
  }
}
