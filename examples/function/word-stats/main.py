"""A function with two files. If the folder had a requirements.txt, kruntimes would install those packages first."""

from counting import most_common


def handle(event):
    return {"top": most_common(event["text"])}
