"""The commands that create work: submit, bake, encode, package and live."""
