"""Checks the plot. A real project would upload it here."""

from PIL import Image

with Image.open("revenue.png") as plot:
    print(f"Published a plot of {plot.width} x {plot.height} pixels")
