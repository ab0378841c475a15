"""A job's ledger: its replicated logs and edits, and the facts derived from them. All of it merges in any order."""
