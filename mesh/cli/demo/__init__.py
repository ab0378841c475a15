"""`mesh demo`: three nodes on this machine render an animation while one is killed."""
