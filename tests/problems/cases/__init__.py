"""One file of cases for each area. `WITHOUT_CASE` in such a file lists the kinds of the area that no case provokes yet."""
