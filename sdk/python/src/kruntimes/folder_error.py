"""The error of a folder that cannot be uploaded."""


class SourceFolderError(ValueError):
    """A folder cannot be used as a source. The message names the file or the limit, and explains what to do."""
