"""Live sessions: the farm renders one view of a scene, which a client moves and edits. See docs/design/live.md.

`Live` (`machine.py`) is a sans-I/O state machine that runs beside a node's core. It plays up to three roles:

    viewer/     for this node's clients: borrows machines, hands out samples, and merges the picture
    worker      for any viewer: opens the scene and renders tasks
    relay       for a viewer at another site: merges the sums of this site

The roles share these modules:

    sending, receiving    move pictures between nodes in bands, and drop outdated ones
    link                  measures a link, and chooses the window and the precision
    pictures              pictures, and the encoding of their bands
    context, events       the clock and effects; the events, and the questions to the rest of the node
"""
