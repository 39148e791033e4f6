// A program for the tests of external programs. Its first argument selects what it does.

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define MODE(name) if (!strcmp(argv[1], name))

static void *idle(void *unused) { return unused; }
static void on_alarm(int number) { printf("signal %d\n", number); }

int main(int argc, char **argv) {
    static char data[100000];
    struct sockaddr_in peer = {AF_INET};
    struct sockaddr *address = (struct sockaddr *)&peer;
    setbuf(stdout, NULL);
    if (argc > 3) peer.sin_addr.s_addr = inet_addr(argv[2]), peer.sin_port = htons(atoi(argv[3]));

    MODE("spin") for (time_t start = time(NULL); time(NULL) == start;) {}
    MODE("poll") for (;;) poll(NULL, 0, 0);
    MODE("nap") for (;;) usleep(0);
    MODE("cycles") {
        printf("%llu\n", __builtin_ia32_rdtsc() / 1000000000);
        sleep(60);
        printf("%llu\n", __builtin_ia32_rdtscp(&(unsigned){0}) / 1000000000);
    }
    MODE("crash") sleep(60), puts("giving up"), abort();
    MODE("rubbish") fwrite(data, 1, 10, stdout);
    MODE("thread") pthread_create(&(pthread_t){0}, NULL, idle, NULL);
    MODE("raw") socket(AF_INET, SOCK_RAW, IPPROTO_RAW);
    MODE("chance") {
        unsigned call, file;
        getrandom(&call, 4, 0), fread(&file, 4, 1, fopen("/dev/urandom", "r"));
        printf("%u\n%u\n%d\n", call, file, getpid());
        pid_t child = fork();
        printf("%d\n", child ? wait(NULL) : getpid());
    }
    MODE("clocks") {
        struct timeval coarse;
        struct timespec fine, direct;
        gettimeofday(&coarse, NULL), clock_gettime(CLOCK_MONOTONIC, &fine);
        syscall(SYS_clock_gettime, CLOCK_REALTIME, &direct);
        printf("%ld %ld %ld %ld\n", time(NULL) % 3600, coarse.tv_sec % 3600, fine.tv_sec, direct.tv_sec % 3600);
        signal(SIGALRM, on_alarm), alarm(5);
        printf("%u left\n", sleep(60));
        alarm(2), fputs(fgets(data, 99, popen("sleep 10; echo child", "r")), stdout);
        printf("select %d\n", select(0, NULL, NULL, NULL, &(struct timeval){7}));
    }
    MODE("map") {
        int file = open("mapped", O_RDWR | O_CREAT, 0600);
        char *count = ftruncate(file, 1) ? NULL : mmap(NULL, 1, PROT_WRITE, MAP_SHARED, file, 0);
        printf("count %d\n", *count), sleep(65);
        ++*count, fdatasync(creat("other", 0600)), msync(count, 1, MS_SYNC), ++*count;
    }
    MODE("write") {
        int own = socket(AF_INET, SOCK_DGRAM, 0);
        sleep(1), connect(own, address, sizeof peer);
        write(own, data, 0), write(own, data, 1), send(own, data, 2, 0);
    }
    // These two modes bypass the C library.
    MODE("send") for (int own = syscall(SYS_socket, AF_INET, SOCK_DGRAM, 0), count = 0; count < 3; count++) {
        sleep(60), syscall(SYS_sendto, own, data, argc > 4 ? atoi(argv[4]) : 1, 0, address, sizeof peer);
    }
    MODE("unix") {
        struct sockaddr_un path = {AF_UNIX};
        strcpy(path.sun_path, argv[2]);
        printf("sent %ld\n", syscall(SYS_sendto, socket(AF_UNIX, SOCK_DGRAM, 0), "x", 1, 0, &path, sizeof path));
    }
    MODE("receive") {
        int own = socket(AF_INET, SOCK_DGRAM, 0);
        for (bind(own, address, sizeof peer);;) printf("received %zd\n", recv(own, data, 99, 0));
    }
    MODE("accept") {
        int listener = socket(AF_INET, SOCK_STREAM, 0), total = 0;
        bind(listener, address, sizeof peer), listen(listener, 1);
        int own = accept(listener, NULL, NULL);
        for (int part; (part = recv(own, data, 70000, MSG_WAITALL)) > 0;) total += part;
        printf("read %d\n", total);
    }
    MODE("connect") for (int count = 0; count < 2; count++) {
        int own = socket(AF_INET, SOCK_STREAM, 0);
        sleep(10);
        if (connect(own, address, sizeof peer) < 0 || write(own, data, sizeof data) < 0) puts(strerror(errno));
        close(own);
    }
}
