/* The arguments of the user commands: NAME [MECHANISM]... [iterations=N]. */
#pragma once

extern const struct security_syntax user_syntax;
