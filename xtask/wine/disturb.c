/* Runs a command under conditions that only a Windows program can create, and returns its exit code.
 *
 *     disturb hold FILE COMMAND         keeps FILE open, as Excel does
 *     disturb ctrl-c FILE COMMAND       sends Ctrl-C two seconds after FILE appears
 */
#include <string.h>
#include <windows.h>

enum { HELPER_FAILED = 99, TIMEOUT_MS = 120000 };

static BOOL WINAPI ignore(DWORD event) { return TRUE; }

int main(int argc, char **argv) {
    if (argc != 4) return HELPER_FAILED;
    BOOL holds = strcmp(argv[1], "hold") == 0;
    if (holds && CreateFileA(argv[2], GENERIC_READ, FILE_SHARE_READ, NULL, OPEN_EXISTING, 0, NULL) == INVALID_HANDLE_VALUE)
        return HELPER_FAILED;

    /* The command would inherit a setting to ignore Ctrl-C, but does not inherit a handler. */
    SetConsoleCtrlHandler(NULL, FALSE);
    SetConsoleCtrlHandler(ignore, TRUE);
    STARTUPINFOA startup = {.cb = sizeof startup};
    PROCESS_INFORMATION child;
    if (!CreateProcessA(NULL, argv[3], NULL, NULL, TRUE, 0, NULL, NULL, &startup, &child)) return HELPER_FAILED;
    if (!holds) {
        for (int waited = 0; waited < TIMEOUT_MS && GetFileAttributesA(argv[2]) == INVALID_FILE_ATTRIBUTES; waited += 100)
            Sleep(100);
        Sleep(2000);
        GenerateConsoleCtrlEvent(CTRL_C_EVENT, 0);
    }
    DWORD code = HELPER_FAILED;
    if (WaitForSingleObject(child.hProcess, TIMEOUT_MS) == WAIT_OBJECT_0)
        GetExitCodeProcess(child.hProcess, &code);
    else
        TerminateProcess(child.hProcess, code);
    return code;
}
