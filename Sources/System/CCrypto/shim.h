// The hashes are used through their plain functions: their state is a value that is copied without an allocation, which the newer
// interface cannot do. OpenSSL calls them deprecated and keeps them.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/md5.h>
#include <openssl/sha.h>
