// The hashes use the low-level functions, whose state is a value that can be copied without allocating. The EVP
// interface cannot do that. OpenSSL deprecates these functions, but still provides them.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/md5.h>
#include <openssl/sha.h>
