"""`mesh status` on a terminal. Only the first two modules perform I/O, so tests can press keys and draw without a terminal.

terminal      the main loop: reads keys, and writes the lines that have changed
background    the threads that read the node's feed and send requests, so that no key waits for the node
drawing       puts a screen between the header and the footer
keys          the table of keys, from which the footer and the help are made
actions       the requests that keys send
state         the stack of screens, and the open question or prompt
screens       one module for each screen
farm          the machines and jobs in the order of the lists, kept current from the feed
notes         what is said below their rows, and the order that follows from it
frame_map     the state of each frame of a job, as a grid
table, lines  text that fits a terminal
names         shortens names so that they stay distinct

The cost of drawing depends on the size of the terminal, not of the farm: a row is formatted only if it is visible.
"""
