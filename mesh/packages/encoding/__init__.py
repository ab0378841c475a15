"""Turns an image into a JPEG 2000 frame of a package. These modules load numpy and Pillow.

frames      the steps for one frame, and the bit rate limit
pixels      scaling, padding and the conversion to XYZ, RGB or YCbCr
openjpeg    the binding of the OpenJPEG library
"""
