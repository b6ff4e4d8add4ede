#include "console/model/state_directory.h"

#include <stdio.h>
#include <stdlib.h>

bool state_directory(char out[STATE_PATH_BYTES])
{
    const char *state = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    int size = -1;
    if (state != NULL && state[0] == '/') {
        size = snprintf(out, STATE_PATH_BYTES, "%s/barnabas", state);
    } else if (home != NULL && home[0] == '/') {
        size = snprintf(out, STATE_PATH_BYTES, "%s/.local/state/barnabas", home);
    }
    if (size < 0 || size + 64 > STATE_PATH_BYTES) {
        out[0] = '\0';
        return false;
    }
    return true;
}
