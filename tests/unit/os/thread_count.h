/* Counts the worker threads of this process, identified by the "bnb-" name prefix. */
#pragma once

int worker_threads(void);
