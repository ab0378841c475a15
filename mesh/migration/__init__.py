"""Opens data folders that other releases wrote: migrates older formats and refuses newer ones.

    formats.py           `formats.json`, which declares the format of each part of the folder
    upgrade.py           the steps of a migration and their order; what a starting node calls
    backup.py            keeps the files that a migration replaces
    errors.py            what the user reads when a folder cannot be opened

Format 1 is what release b57ee70 wrote. Format 2 is what 03456bd and 0.2.0 write.

    format1_identity.py  keys, certificates and remembered peers
    format1_roster.py    the founder's first roster: its rights, the members and open invites
    format1_pending.py   jobs that wait for their files
    format1_jobs.py      job records and blocks, using format1_job_*.py and format1_blocks.py

Every step recognises its old format by the files themselves, and does nothing if they are already converted. It builds
the new files beside the old ones, reads them back, and only then renames them into place. A process that is killed at any
point therefore completes the migration at its next start. The old files stay in `format-1/` in the data folder.
"""
