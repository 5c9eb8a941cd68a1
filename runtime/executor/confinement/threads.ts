/**
 * Adapter: threads that run only C library calls.
 *
 * Landlock restricts a thread permanently, and a program inherits the restrictions of the thread that starts it. Each set of
 * restrictions therefore needs a thread. A Worker would cost megabytes and tens of milliseconds, and an add-on would need a compiler.
 * Instead, makecontext(3) describes each call as a context that links to the next one, and the thread's start routine is
 * setcontext(3). Between requests, the thread waits at a barrier.
 */
import { constants } from "node:os";

/** The name of a C function and at most six arguments. A typed array is passed by address. */
export type Call = readonly [name: string, ...args: (number | bigint | ArrayBufferView)[]];

export interface NativeThread {
  /**
   * Runs one or two calls on the thread, and waits for them. Contexts discard return values.
   * @returns the name of the thread's `errno`, or undefined if no call has ever set it
   */
  run(...calls: [Call] | [Call, Call]): string | undefined;
  /** Call this once. */
  end(): void;
}

export interface Threads {
  /**
   * @param parent the thread whose restrictions the new thread inherits
   * @throws a system error if the container has reached its process or memory limit
   */
  start(parent?: NativeThread): NativeThread;
  /** Encodes strings like `argv`: a list of pointers that ends with NULL, followed by the strings. */
  stringList(strings: readonly string[]): Buffer;
}

/** The contexts of a thread form a ring. A request takes at most five, while the thread can still be in the previous two. */
const slots = 8;
/** A slot holds a `ucontext_t` (4,560 bytes on arm64), and then the stack of its call. */
const contextBytes = 4608;
const slotBytes = 64 * 1024;
const barrierBytes = 64;
/** The offset of `uc_sigmask`. The fields before it that are used here have the same offsets on x64 and arm64. */
const signalMaskOffset = process.arch === "arm64" ? 40 : 296;

export const systemError = (what: string, code = "EIO"): Error =>
  Object.assign(new Error(`${what} (${code})`), { code });

/** @throws if Koffi is unavailable, or the C library is not glibc */
export async function loadThreads(): Promise<Threads> {
  const { default: koffi } = await import("koffi");
  const library = koffi.load(null);
  // Only glibc promises that makecontext passes 64-bit arguments.
  library.func("const char *gnu_get_libc_version()");
  const getContext = library.func("int getcontext(void *)");
  const makeContext = library.func("void makecontext(void *, void *, int, long, long, long, long, long, long)");
  const copy = library.func("void *memcpy(void *, void *, size_t)");
  const create = library.func("int pthread_create(void *, void *, void *, void *)");
  const tryJoin = library.func("int pthread_tryjoin_np(unsigned long, void *)");
  const initBarrier = library.func("int pthread_barrier_init(void *, void *, unsigned int)");
  const meet = library.func("int pthread_barrier_wait(void *)");
  const lookUp = library.func("void *dlsym(void *, const char *)");
  const describe = library.func("const char *strerror(int)");

  const addresses = new Map<string, bigint>();
  function addressOf(name: string): bigint {
    const address: bigint | null = addresses.get(name) ?? lookUp(null, name);
    if (!address) throw new Error(`the C library has no function ${name}`);
    addresses.set(name, address);
    return address;
  }

  // Only a thread can read its `errno`, so each request ends by printing it.
  const errnoFormat = Buffer.from("%m\0");
  const errnoText = Buffer.alloc(128);
  const noError: string = describe(0);
  const errnoName = (text: string) =>
    Object.entries(constants.errno).find(([, number]) => describe(number) === text)?.[0] ?? text;

  const template = new BigUint64Array(contextBytes / 8);
  getContext(template);
  // The handlers of Node.js must not run on these small stacks.
  template[signalMaskOffset / 8] = -1n;

  /** The memory of ended threads, by thread ID. It can be reused when the thread has exited. */
  const ended = new Map<bigint, bigint>();
  function allocate(): bigint {
    for (const [id, memory] of ended) if (tryJoin(id, null) === 0 && ended.delete(id)) return memory;
    return koffi.alloc("uint8_t", slots * slotBytes + barrierBytes);
  }

  function createThread(context: bigint, parent: NativeThread | undefined): bigint {
    const id = new BigUint64Array(1);
    const routine = addressOf("setcontext");
    // Closing an invalid descriptor replaces the `errno` of an earlier failure.
    const errno = parent?.run(["close", -1], ["pthread_create", id, 0, routine, context]);
    const hasFailed = parent ? errno === "EAGAIN" || errno === "ENOMEM" : create(id, null, routine, context) !== 0;
    if (hasFailed || !id[0]) throw systemError("could not start a thread", "EAGAIN");
    return id[0];
  }

  return {
    start(parent) {
      const memory = allocate();
      const slot = (index: number) => memory + BigInt((index % slots) * slotBytes);
      const barrier = memory + BigInt(slots * slotBytes);
      const wait: Call = ["pthread_barrier_wait", barrier];
      let next = 0;
      function append([name, ...args]: Call): void {
        const context = slot(next++);
        // uc_link, and the address, flags and size of uc_stack.
        template.set([slot(next), context + BigInt(contextBytes), 0n, BigInt(slotBytes - contextBytes)], 1);
        copy(context, template, contextBytes);
        const words = args.map((arg) => (typeof arg === "object" ? koffi.address(arg) : arg));
        while (words.length < 6) words.push(0);
        makeContext(context, addressOf(name), words.length, ...words);
      }
      initBarrier(barrier, null, 2);
      append(wait);
      const id = createThread(memory, parent);
      /** Keeps the garbage collector from freeing arguments while the thread uses them. */
      const inUse = new Set<readonly Call[]>();
      return {
        run(...calls) {
          inUse.add(calls);
          const printErrno: Call = ["snprintf", errnoText, errnoText.length, errnoFormat];
          for (const call of [...calls, printErrno, wait, wait]) append(call);
          // The first meeting starts the calls, and the second follows them.
          meet(barrier);
          meet(barrier);
          inUse.clear();
          const text = errnoText.toString("utf8", 0, errnoText.indexOf(0));
          return text === noError ? undefined : errnoName(text);
        },
        end() {
          append(["pthread_exit"]);
          meet(barrier);
          ended.set(id, memory);
        },
      };
    },
    stringList(strings) {
      let offset = 8 * (strings.length + 1);
      const list = Buffer.alloc(strings.reduce((sum, text) => sum + Buffer.byteLength(text) + 1, offset));
      const address = koffi.address(list);
      for (const [index, text] of strings.entries()) {
        list.writeBigUInt64LE(address + BigInt(offset), 8 * index);
        offset += list.write(text, offset) + 1;
      }
      return list;
    },
  };
}
