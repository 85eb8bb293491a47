#include <openssl/err.h>
#include <openssl/ssl.h>

// Swift does not import function-like macros.
static inline long cssl_require_tls13(SSL_CTX *context) { return SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION); }

static inline void cssl_allow_partial_writes(SSL_CTX *context)
{
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
}
