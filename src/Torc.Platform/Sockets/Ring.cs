using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Platform.Disks;

namespace Torc.Platform.Sockets;

/// <summary>One operation that the kernel finished.</summary>
/// <param name="Data">The user data with which the operation was submitted.</param>
/// <param name="Result">The number of bytes transferred, or a negated errno.</param>
/// <param name="Buffer">Index of the input buffer that the kernel gives back, or <see cref="NoBuffer"/>.</param>
internal readonly record struct Completion(ulong Data, int Result, int Buffer)
{
    internal const int NoBuffer = -1;
}

/// <summary>
/// A thin wrapper around the submission and completion queues of io_uring(7), for 64-bit Linux 6.1 or later. Operations
/// are written to memory that is shared with the kernel, and one system call submits them all and waits. Only the
/// thread that created the ring may use it.
/// </summary>
internal sealed unsafe partial class Ring : IDisposable
{
    // These constants and the byte offsets below come from the kernel's headers, mainly linux/io_uring.h.
    private const int SetupCall = 425;
    private const int EnterCall = 426;
    private const int RegisterCall = 427;

    private const uint SetupCqSize = 1 << 3;
    private const uint SingleIssuer = 1 << 12;
    private const uint DeferTaskWork = 1 << 13;
    private const uint SubmissionsMax = 1_024;

    /// <summary>The size of the completion queue. The kernel keeps any excess in an overflow list.</summary>
    private const uint CompletionsMax = 16_384;
    private const int SubmissionBytes = 64;
    private const int CompletionBytes = 16;
    private const int ParametersBytes = 120;
    private const long SubmissionsOffset = 0x1000_0000;

    private const int RegisterBufferRing = 22;
    private const int RegisterSyncCancel = 24;
    private const uint GetEvents = 1;
    private const uint EnterNoIoWait = 1 << 7;
    private const uint FeatureNoIoWait = 1 << 17;

    private const byte PollAdd = 6;
    private const byte SendOperation = 26;
    private const byte ReceiveOperation = 27;
    private const byte SelectsBuffer = 1 << 5;
    private const ushort PollFirst = 1;
    private const uint HasBuffer = 1;
    private const int WaitForAll = 0x100;

    private const int ReadWrite = 3;
    private const int SharedAndPopulated = 0x8001;
    private const int PrivateAndAnonymous = 0x22;

    private readonly int _ring;
    private readonly byte* _queues;
    private readonly nint _queuesBytes;
    private readonly byte* _submissions;
    private readonly uint* _submittedHead;
    private readonly uint* _submittedTail;
    private readonly uint _submissionMask;
    private readonly uint* _completedHead;
    private readonly uint* _completedTail;
    private readonly uint _completionMask;
    private readonly byte* _completions;
    private readonly byte* _buffers;
    private readonly int _bufferCount;
    private readonly uint _waitFlags;
    private uint _tail;
    private uint _unsubmitted;
    private ushort _buffersTail;

    private Ring(int ring, byte* parameters, int bufferCount)
    {
        // struct io_uring_params starts with the two queue sizes. At bytes 40 and 80 follow the offsets of each queue's
        // fields in the shared memory.
        uint* submission = (uint*)(parameters + 40);
        uint* completion = (uint*)(parameters + 80);
        uint submissions = *(uint*)parameters;
        uint completions = *(uint*)(parameters + sizeof(uint));
        // Linux 6.15 and later can exclude this wait from iowait, which monitoring would mistake for disk load.
        _waitFlags = (*(uint*)(parameters + 20) & FeatureNoIoWait) != 0 ? GetEvents | EnterNoIoWait : GetEvents;
        _ring = ring;
        _bufferCount = bufferCount;
        _queuesBytes = (nint)Math.Max(submission[6] + (submissions * sizeof(uint)), completion[5] + (completions * CompletionBytes));
        _queues = Map(_queuesBytes, SharedAndPopulated, ring, 0);
        _submissions = Map((nint)submissions * SubmissionBytes, SharedAndPopulated, ring, SubmissionsOffset);
        _submittedHead = (uint*)(_queues + submission[0]);
        _submittedTail = (uint*)(_queues + submission[1]);
        _submissionMask = *(uint*)(_queues + submission[2]);
        uint* order = (uint*)(_queues + submission[6]);
        for (uint i = 0; i < submissions; i++)
            order[i] = i;
        _completedHead = (uint*)(_queues + completion[0]);
        _completedTail = (uint*)(_queues + completion[1]);
        _completionMask = *(uint*)(_queues + completion[2]);
        _completions = _queues + completion[5];
        _buffers = Map(bufferCount * CompletionBytes, PrivateAndAnonymous, -1, 0);
    }

    /// <summary>
    /// Opens a ring for the given number of input buffers, a power of two. Returns null if the kernel is too old or
    /// does not allow io_uring.
    /// </summary>
    internal static Ring? TryOpen(int bufferCount)
    {
        byte* parameters = stackalloc byte[ParametersBytes];
        new Span<byte>(parameters, ParametersBytes).Clear();
        *(uint*)(parameters + 4) = CompletionsMax;
        *(uint*)(parameters + 8) = SetupCqSize | SingleIssuer | DeferTaskWork;
        int file = (int)Call(SetupCall, (nint)SubmissionsMax, (nint)parameters, 0, 0, 0, 0);
        if (file < 0)
            return null;
        var ring = new Ring(file, parameters, bufferCount);
        ulong* registration = stackalloc ulong[5]; // struct io_uring_buf_reg, for buffer group 0
        new Span<ulong>(registration, 5).Clear();
        registration[0] = (ulong)ring._buffers;
        registration[1] = (uint)bufferCount;
        if (Call(RegisterCall, file, RegisterBufferRing, (nint)registration, 1, 0, 0) >= 0)
            return ring;
        ring.Dispose();
        return null;
    }

    /// <summary>Provides a receive buffer, which the kernel owns until a completion returns it.</summary>
    internal void ProvideBuffer(int index, byte* bytes, int count)
    {
        // struct io_uring_buf: address, length and buffer ID. Bytes 14 and 15 of the first entry hold the tail.
        byte* entry = _buffers + ((_buffersTail & (_bufferCount - 1)) * CompletionBytes);
        *(byte**)entry = bytes;
        *(int*)(entry + 8) = count;
        *(ushort*)(entry + 12) = (ushort)index;
        Volatile.Write(ref *(ushort*)(_buffers + 14), ++_buffersTail);
    }

    /// <summary>Queues a single receive into one of the provided buffers.</summary>
    internal void Receive(int socket, ulong data)
    {
        byte* submission = NewSubmission(ReceiveOperation, socket, data);
        submission[1] = SelectsBuffer;
        *(ushort*)(submission + 2) = PollFirst; // usually no data has arrived yet
    }

    /// <summary>Queues a send of all the bytes. The memory must remain valid until the send completes.</summary>
    internal void Send(int socket, byte* bytes, int count, ulong data)
    {
        byte* submission = NewSubmission(SendOperation, socket, data);
        *(byte**)(submission + 16) = bytes;
        *(int*)(submission + 24) = count;
        *(int*)(submission + 28) = Epoll.NoSignal | WaitForAll;
    }

    /// <summary>Queues a one-shot poll for events such as <see cref="Epoll.Readable"/>.</summary>
    internal void Poll(int file, uint events, ulong data) => *(uint*)(NewSubmission(PollAdd, file, data) + 28) = events;

    /// <summary>Submits the queued operations, and waits for the given number of completions.</summary>
    internal void SubmitAndWait(int completions)
    {
        Volatile.Write(ref *_submittedTail, _tail);
        nint submitted = Call(EnterCall, _ring, (nint)_unsubmitted, completions, completions > 0 ? (nint)_waitFlags : 0, 0, 0);
        if (submitted >= 0)
            _unsubmitted -= (uint)submitted;
        else if (Libc.LastError is not (Libc.Interrupted or Libc.WouldBlock))
            throw new IOException($"io_uring_enter failed: {Libc.Describe(Libc.LastError)}");
    }

    /// <summary>Submits the queued operations without waiting.</summary>
    internal void Submit()
    {
        while (_unsubmitted > 0)
            SubmitAndWait(0);
    }

    internal bool TryTakeCompletion(out Completion completion)
    {
        uint head = *_completedHead;
        if (head == Volatile.Read(ref *_completedTail))
        {
            completion = default;
            return false;
        }
        // struct io_uring_cqe: user data, result, and flags whose upper half is the buffer ID.
        byte* entry = _completions + ((head & _completionMask) * CompletionBytes);
        uint flags = *(uint*)(entry + 12);
        completion = new Completion(*(ulong*)entry, *(int*)(entry + 8), (flags & HasBuffer) != 0 ? (int)(flags >> 16) : Completion.NoBuffer);
        Volatile.Write(ref *_completedHead, head + 1);
        return true;
    }

    /// <summary>
    /// Cancels all operations, so that the kernel no longer accesses their buffers, and closes the ring.
    /// </summary>
    public void Dispose()
    {
        const uint all = 1, any = 4;
        ulong* cancellation = stackalloc ulong[8]; // struct io_uring_sync_cancel_reg, with a one-second timeout
        new Span<ulong>(cancellation, 8).Clear();
        cancellation[1] = (ulong)(all | any) << 32;
        cancellation[2] = 1;
        _ = Call(RegisterCall, _ring, RegisterSyncCancel, (nint)cancellation, 1, 0, 0);
        Libc.Close(_ring);
        _ = Unmap(_queues, _queuesBytes);
        _ = Unmap(_submissions, (nint)(_submissionMask + 1) * SubmissionBytes);
        _ = Unmap(_buffers, _bufferCount * CompletionBytes);
    }

    /// <summary>
    /// Appends a struct io_uring_sqe. Its byte offsets are: 0 opcode, 1 flags, 2 ioprio, 4 file descriptor, 16 address,
    /// 24 length, 28 flags of the operation, 32 user data.
    /// </summary>
    private byte* NewSubmission(byte operation, int file, ulong data)
    {
        if (_tail - Volatile.Read(ref *_submittedHead) > _submissionMask)
            Submit();
        byte* submission = _submissions + ((_tail++ & _submissionMask) * SubmissionBytes);
        _unsubmitted++;
        new Span<byte>(submission, SubmissionBytes).Clear();
        submission[0] = operation;
        *(int*)(submission + 4) = file;
        *(ulong*)(submission + 32) = data;
        return submission;
    }

    private static byte* Map(nint bytes, int flags, int file, long offset)
    {
        nint address = MapMemory(0, bytes, ReadWrite, flags, file, offset);
        Check.That(address != -1);
        return (byte*)address;
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Call(nint number, nint first, nint second, nint third, nint fourth, nint fifth, nint sixth);

    [LibraryImport("libc", EntryPoint = "mmap", SetLastError = true)]
    private static partial nint MapMemory(nint address, nint bytes, int protection, int flags, int file, long offset);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int Unmap(byte* address, nint bytes);
}
