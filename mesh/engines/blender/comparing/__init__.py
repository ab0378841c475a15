"""Finds out whether a difference between two saves of a .blend can reach the picture (docs/design/comparing.md).

rules        the fields that a digest leaves out, or counts only if something reads them
readers      what in a scene can read those fields, or the animation at other times
blend        a .blend as data-blocks and records
layouts      which bytes of a struct count
walk         the digest of one data-block
empty_groups the groups of properties that the walk skips
summary      the digests of a file's data-blocks, as they are stored
summarizing  makes a summary, also as a process of its own
reach        follows a scene through the summaries of its files
comparer     compares the stored version of a shot with today's, for `--update`
resaving     has Blender save both with the playhead on one frame

`inside/normalize.py` removes the effects of the playhead, and `inside/playhead` decides whether a render depends on it.
`reuse/saved_keys.py` makes the keys of frames.
"""
