"""Why something is not happening, as values that every view reads (docs/design/problems.md).

problem       `Problem`, its subject and its outlook
fix           `Fix`, and the one function that writes a command line
actions       what can be done to a job or a machine, as a command and as a request of the control API
kind          declares a kind of problem
kinds         the words of every kind, in one file for each area
table         all kinds by name
"""
