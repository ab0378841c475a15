"""The commands that show and manage the farm, its members and its sites."""
