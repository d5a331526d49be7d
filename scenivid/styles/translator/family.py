"""The generator of the Scenimefy paper, which runs only in PyTorch."""

from scenivid.styles.families import Family
from scenivid.styles.translator.network import Translator, TranslatorParams
from scenivid.styles.translator.stylizer import TranslatorStylizer

FAMILY = Family(lambda params: Translator(TranslatorParams(**params)), stylizer=TranslatorStylizer)
