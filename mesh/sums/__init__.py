"""Sums of sample ranges: what nodes exchange while they all sample the same picture.

Nothing here depends on a renderer, so any node can merge and display sums. The modules load numpy.

    sums      the type, merging, and the average for display
    codec     the encoding, and the checks on sums from other processes
    noise     the estimate of the remaining noise
"""
