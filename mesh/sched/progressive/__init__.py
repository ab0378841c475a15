"""Progressive stills (docs/design/progressive.md). Their positions are samples, which are stolen and rendered like buckets.

limits    measures a still's time, stops it at a limit, and waits for the last sums
merging   adds new sums to the running sum, and frees those that it replaces
figures   a still's samples, noise and shares, for `views.py`

`ledger/sums.py` chooses the sums that count, `ledger/sessions.py` reads the edits, and `running/samples.py` sizes the units.
"""
