"""Files that a job needs although the scan at submit did not find them (docs/design/missing-files.md).

supplier    answers the reports of renderers, on the submitter's node
rehearsal   renders a frame in this machine's sandbox, to see whether it really needs a reported file
confirmed   finds the files that the user has uploaded for earlier versions of a shot
series      finds the files of other frames, if a script reads one for each
trees       builds a job's tree with more files
sources     remembers which trees were made from this machine's files
"""
