/* The host names and IP addresses that `cluster init` accepts. */
#pragma once

#include "common/base/prelude.h"

/* Sets *out to the standard spelling of `word`, in `arena`: a name in lower case, or an address
 * without brackets. Returns ERR_INVALID unless other hosts could connect to it. */
enum err host_name_parse(const char *word, struct arena *arena, const char **out,
                         struct err_text *text);
bool host_name_is_address(const char *host);
bool host_name_is_loopback(const char *host);
/* Returns HOST:PORT in `arena`, with brackets around an IPv6 address. */
const char *host_name_with_port(const char *host, int port, struct arena *arena);
