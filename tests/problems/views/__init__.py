"""One file for each view. It has two functions, which assert:

    shows(lab, machine, problem)   the view shows this problem, as the API on that machine reports it
    lacks(lab, machine, problem)   the view no longer does

A view that has buttons also has `press(lab, machine, problem, fix)`. It presses the button of a fix as its user would, and
returns the path and the body of the request that the view would send, or None if the view has no button for that fix.
"""
