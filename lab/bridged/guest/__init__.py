"""The programs that run on the nodes. They import nothing from the rest of the laboratory."""
