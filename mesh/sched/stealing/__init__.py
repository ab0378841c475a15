"""Work stealing: how work is requested, granted, executed speculatively, and adopted from dead nodes."""
