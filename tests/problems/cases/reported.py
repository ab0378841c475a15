"""Only an older node reports these. tests/api/test_older_nodes.py covers how they are made."""

WITHOUT_CASE = {
    "reported-wait",
    "reported-obstacle",
    "reported-delivery-wait",
    "reported-delivery-obstacle",
    "reported-outdated",
    "reported-alone",
}
