/* The symbols of MIT Kerberos's GSS-API library, and of libkrb5, on which it depends. */
#pragma once

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <krb5.h>

#include "common/libraries/libraries.h"

#define LIBGSSAPI_SYMBOLS(X)                                                                       \
    X(GSS_C_NT_HOSTBASED_SERVICE)                                                                  \
    X(GSS_KRB5_NT_PRINCIPAL_NAME)                                                                  \
    X(gss_accept_sec_context)                                                                      \
    X(gss_acquire_cred_from)                                                                       \
    X(gss_delete_sec_context)                                                                      \
    X(gss_display_name)                                                                            \
    X(gss_display_status)                                                                          \
    X(gss_import_name)                                                                             \
    X(gss_init_sec_context)                                                                        \
    X(gss_mech_krb5)                                                                               \
    X(gss_mech_set_krb5)                                                                           \
    X(gss_release_buffer)                                                                          \
    X(gss_release_cred)                                                                            \
    X(gss_release_name)                                                                            \
    X(gss_unwrap)                                                                                  \
    X(gss_wrap)                                                                                    \
    X(krb5_cc_destroy)                                                                             \
    X(krb5_cc_resolve)                                                                             \
    X(krb5_free_context)                                                                           \
    X(krb5_free_default_realm)                                                                     \
    X(krb5_free_error_message)                                                                     \
    X(krb5_free_keytab_entry_contents)                                                             \
    X(krb5_free_principal)                                                                         \
    X(krb5_get_default_realm)                                                                      \
    X(krb5_get_error_message)                                                                      \
    X(krb5_init_context)                                                                           \
    X(krb5_kt_close)                                                                               \
    X(krb5_kt_get_entry)                                                                           \
    X(krb5_kt_resolve)                                                                             \
    X(krb5_parse_name)

struct libgssapi {
    LIBGSSAPI_SYMBOLS(LIBRARY_MEMBER)
};

/* Requires that library_gssapi can be loaded. */
const struct libgssapi *libgssapi(void);
