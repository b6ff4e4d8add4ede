/* The locale and the terminal descriptions, which the portable tree supplies if the host cannot. */
#pragma once

/* Sets the locale from the environment. Call it after portable_tree_init(), and before starting
 * threads. It sets TERMINFO_DIRS if the host has no terminal descriptions. */
void host_data_init(void);
