"""Names that release b57ee70 had, when the built-in renderer was the only engine."""
