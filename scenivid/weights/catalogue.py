"""The catalogue of third-party weights, with their licences. Only listed files are ever downloaded.

The licence of a project's code doesn't always cover its weights. torchvision's README says that they "may
have their own licenses or terms and conditions derived from the dataset used for training". So `commercial`
is True only if nothing that the publisher says about the weights restricts commercial use.
"""

from __future__ import annotations

from dataclasses import replace

from scenivid.errors import ConfigError
from scenivid.weights.entry import PublishedWeights
from scenivid.weights.extras import DINO, FACE_EMBEDDING, FACE_LANDMARKER, YUNET

_TORCHVISION = "https://download.pytorch.org/models/"
NON_COMMERCIAL = "S-Lab Licence 1.0 (non-commercial), of the Scenimefy authors"


def _torchvision(name: str, file: str, about: str, data: str = "ImageNet") -> PublishedWeights:
    """An entry for torchvision weights, whose file names end with the first digits of their SHA-256."""
    licence = f"BSD-3-Clause (torchvision), and the terms of the training data ({data})"
    return PublishedWeights(name, _TORCHVISION + file, file, file[-12:-4], licence, about)


# The URLs are hard-coded because importing torchvision takes seconds.
RAFT_LARGE = _torchvision(
    "raft-large",
    "raft_large_C_T_SKHT_V2-ff5fadd5.pth",
    "optical flow, most accurate",
    "FlyingChairs, FlyingThings3D, Sintel, KITTI, HD1K",
)
RAFT_SMALL = _torchvision(
    "raft-small",
    "raft_small_C_T_V2-01064c6d.pth",
    "optical flow, replaces the built-in weights",
    "FlyingChairs, FlyingThings3D",
)
VGG19 = _torchvision("vgg19", "vgg19-dcbb9e9d.pth", "content loss of the paper's fine-tuning")
_VGG16 = _torchvision("vgg16", "vgg16-397923af.pth", "LPIPS as a training loss, and as a metric of images")
VGG16_TIMM = PublishedWeights(
    "vgg16-timm",
    "https://huggingface.co/timm/vgg16.tv_in1k/resolve/main/model.safetensors",
    "vgg16.tv_in1k.safetensors",
    "57b026918159a6bf9faf8405c3a551903768e7138989d9c6224a14227203fad8",
    _VGG16.licence,
    "timm's copy of vgg16, used if that is unavailable",
)
VGG16 = replace(_VGG16, alternative=VGG16_TIMM)
ALEXNET = _torchvision("alexnet", "alexnet-owt-7be5be79.pth", "LPIPS as a metric")
DEEPLAB = _torchvision(
    "deeplab",
    "deeplabv3_resnet50_coco-cd0a2569.pth",
    "segmentation for pair selection",
    "COCO, ImageNet",
)
CLIP_OPENAI = PublishedWeights(
    "clip-openai",
    "https://openaipublic.azureedge.net/clip/models/"
    "40d365715913c9da98579312b702a82c18be219cc2a73407c4526f58eba950af/ViT-B-32.pt",
    "ViT-B-32.pt",
    "40d365715913c9da98579312b702a82c18be219cc2a73407c4526f58eba950af",
    # The source is its model-card.md. OpenAI hasn't said whether the code's MIT licence covers the weights.
    "MIT (OpenAI), and a card that puts every deployed use, commercial or not, out of scope",
    "OpenAI's own file of clip, used if it is cached or timm's copy is unavailable",
)
CLIP = PublishedWeights(
    "clip",
    "https://huggingface.co/timm/vit_base_patch32_clip_224.openai/resolve/main/open_clip_model.safetensors",
    "vit_base_patch32_clip_224.openai.safetensors",
    "e6d1bd7789aa45192b3bf90570a789b478bae1b74ebcce7eddd908e83a2b7c31",
    CLIP_OPENAI.licence,
    "CLIP ViT-B/32: semantic loss for fine-tuning, CMMD, temporal consistency metric",
    alternative=CLIP_OPENAI,
)
INCEPTION = PublishedWeights(
    "inception",
    "https://nvlabs-fi-cdn.nvidia.com/stylegan2-ada-pytorch/pretrained/metrics/inception-2015-12-05.pt",
    "inception-2015-12-05.pt",
    "f58cb9b6ec323ed63459aa4fb441fe750cfe39fafad6da5cb504a16f19e958f4",
    # "Originally shared under Apache 2.0", says NVIDIA's StyleGAN of the network, under "Licenses".
    licence="Apache-2.0 (TensorFlow's weights); the file is NVIDIA's, whose code beside it is non-commercial",
    about="Inception v3 for FID and KID",
)
MASK2FORMER = PublishedWeights(
    "mask2former",
    "https://huggingface.co/facebook/mask2former-swin-base-ade-semantic/resolve/main",
    "mask2former-swin-base-ade-semantic",
    # Its MODEL_ZOO.md: "All models available for download through this document". MIT covers only the code.
    licence="CC BY-NC 4.0 (Meta)",
    commercial=False,
    about="Mask2Former, Swin-B on ADE20K: segmentation for pair selection, as in the paper",
    parts=("config.json", "preprocessor_config.json", "model.safetensors|pytorch_model.bin"),
)
SAM = PublishedWeights(
    "sam",
    "https://huggingface.co/facebook/sam2.1-hiera-tiny/resolve/main/model.safetensors",
    "sam2.1-hiera-tiny.safetensors",
    "48c14467e5cf9e51870511feb72c89688e82dd74523142c0538b663e193ac2a7",
    licence="Apache-2.0 (Meta)",
    commercial=True,
    about="SAM 2.1 tiny: selects and follows the things of --object",
)
_SCENIMEFY = "https://github.com/Yuxinn-J/Scenimefy/releases/download/"
STYLEGAN2_LHQ = PublishedWeights(
    "stylegan2-lhq",
    _SCENIMEFY + "v0.0.1/lhq-220000.pt",
    "lhq-220000.pt",
    licence=NON_COMMERCIAL,
    commercial=False,
    about="StyleGAN2 of landscapes (LHQ, 256 px): what `train finetune` and `train pairs` start from",
)
STYLEGAN2_SHINKAI = PublishedWeights(
    "stylegan2-shinkai",
    _SCENIMEFY + "v0.0.1/shinkai-221000.pt",
    "shinkai-221000.pt",
    licence=NON_COMMERCIAL,
    commercial=False,
    about="The same, fine-tuned by the authors: the target of `train pairs`",
)
SHINKAI = PublishedWeights(
    "scenimefy-shinkai",
    _SCENIMEFY + "v0.1.0/Shinkai_net_G.pth",
    "Shinkai_net_G.pth",
    licence=NON_COMMERCIAL,
    commercial=False,
    about="The official generator of Scenimefy, trained on frames of Makoto Shinkai's films",
)
CATALOGUE = (
    *(RAFT_LARGE, RAFT_SMALL, CLIP, CLIP_OPENAI, VGG19, VGG16, VGG16_TIMM, ALEXNET, INCEPTION, DINO),
    *(DEEPLAB, MASK2FORMER, SAM, YUNET, FACE_LANDMARKER, *FACE_EMBEDDING),
    *(STYLEGAN2_LHQ, STYLEGAN2_SHINKAI, SHINKAI),
)
GROUPS = {
    "vgg": (VGG19, VGG16),
    "lpips": (VGG16, ALEXNET),  # its linear layers come with the lpips package
    "raft": (RAFT_LARGE, RAFT_SMALL),
    "stylegan2": (STYLEGAN2_LHQ, STYLEGAN2_SHINKAI),
    "scenimefy": (SHINKAI,),
    "face-embedding": FACE_EMBEDDING,
}
"""Names that select several entries."""


def entries(name: str) -> tuple[PublishedWeights, ...]:
    """The entries of a group, or the single entry with this name. Raises like `entry`."""
    return GROUPS.get(name) or (entry(name),)


def entry(name: str) -> PublishedWeights:
    """The entry with this name; raises a ConfigError that lists the known names if there is none."""
    for weights in CATALOGUE:
        if weights.name == name:
            return weights
    from scenivid.weights.wheel import WHEELS  # slow to import

    known = ", ".join([*(weights.name for weights in CATALOGUE), *GROUPS, *(wheel.name for wheel in WHEELS)])
    raise ConfigError(f"unknown weights {name!r}; available: {known}")
