"""One file for each view. It has two functions, which assert:

    shows(lab, machine, problem)   the view shows this problem, as the API on that machine reports it
    lacks(lab, machine, problem)   the view no longer does

A view that has buttons also has `press(lab, machine, problem, fix)`, which runs a fix as its user would.
"""
