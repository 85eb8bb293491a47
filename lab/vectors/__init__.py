"""The test vectors in vectors/, and a parser that was written from docs/protocol alone (docs/reference/vectors.md)."""
