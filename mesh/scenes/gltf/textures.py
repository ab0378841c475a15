"""Texture references of materials: image, sampler, uv set and KHR_texture_transform."""

from __future__ import annotations

from collections.abc import Collection

from mesh.scenes.description import Texture, Wrap
from mesh.scenes.gltf.cursor import Value
from mesh.scenes.gltf.images import Images

_WRAPS = {10497: Wrap.REPEAT, 33071: Wrap.CLAMP, 33648: Wrap.MIRROR}
_NEAREST = 9728


class TextureCollector:
    """The textures and samplers of one document."""

    def __init__(self, root: Value, images: Images, without: Collection[str] = ()) -> None:
        """`without` lists the images to leave out, in the form `images[3]`."""
        self._textures = root.objects("textures")
        self._samplers = root.objects("samplers")
        self._images = images
        self._without = without

    def read(self, owner: Value | None, key: str, gloss: float | None = None) -> Texture | None:
        """Return the texture that `owner[key]` describes, or None if there is none or it has no usable image.

        With `gloss`, glossiness in its alpha is converted to roughness in green (`Images.want`).
        """
        info = None if owner is None else owner.child(key)
        if info is None:
            return None
        index = info.index("index", len(self._textures), "textures")
        if index < 0:
            info.fail("is missing", key="index")
        texture = self._textures[index]
        image = self._image(texture)
        if image < 0:
            texture.note("textures without a PNG, JPEG or WebP image are ignored")
            return None
        if self._images.place(image) in self._without:
            return None
        sampler_index = texture.index("sampler", len(self._samplers), "samplers")
        wrap_s = wrap_t = Wrap.REPEAT
        nearest = False
        if sampler_index >= 0:
            sampler = self._samplers[sampler_index]
            wrap_s, wrap_t = _wrap(sampler, "wrapS"), _wrap(sampler, "wrapT")
            nearest = sampler.integer("magFilter", 0) == _NEAREST
        texcoord = info.integer("texCoord", 0, high=2**31)
        transform = info.extension_or_empty("KHR_texture_transform")
        texcoord = transform.integer("texCoord", texcoord, high=2**31)
        if texcoord > 1:
            info.note("UV set 0 is used in place of UV sets other than 0 and 1")
            texcoord = 0
        offset = transform.numbers("offset", (0.0, 0.0))
        scale = transform.numbers("scale", (1.0, 1.0))
        return Texture(
            image=self._images.want(image, gloss),
            texcoord=texcoord,
            wrap_s=wrap_s,
            wrap_t=wrap_t,
            nearest=nearest,
            offset=(offset[0], offset[1]),
            rotation=transform.number("rotation", 0.0),
            scale=(scale[0], scale[1]),
        )

    def _image(self, texture: Value) -> int:
        webp = texture.extension("EXT_texture_webp")
        if webp is not None:
            return webp.index("source", self._images.count, "images")
        return texture.index("source", self._images.count, "images")


def _wrap(sampler: Value, key: str) -> Wrap:
    mode = sampler.integer(key, 10497)
    if mode not in _WRAPS:
        sampler.note("textures with an unknown wrapping mode repeat", key=key)
    return _WRAPS.get(mode, Wrap.REPEAT)
