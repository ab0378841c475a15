"""The child processes that turn results into files and pictures.

writer, writer_client          assembles and encodes frames for the process that collects them
writer_files, writer_images    its parts for finished files and for pixels
display                        makes thumbnails and display images for the node
"""
