"""The node's data on disk.

data_folder       state that survives restarts
folder_lock       allows one node per data folder, and tracks the commands that use it
stores            opens the block store and the record store, and reports damage
disk              performs disk effects in worker threads
blob_writer       writes small blobs in batches
block_exchange    saves and serves blocks in batches
blob_waiters      lets tasks wait for a blob
leases            keeps the results that clients are about to read
delivered_blocks  reads evicted results from their delivered files
scene_import      stores a scene from files on this machine
early_transfer    has near nodes fetch those files meanwhile
scene_room        decides whether a scene may take disk space
volumes           reads the files of scenes from shared volumes
transfers         measures storing, fetching and unpacking
upkeep            syncs and compacts the block store in the background
free_space        shrinks the cache, and stops new work, before a disk is full
"""
