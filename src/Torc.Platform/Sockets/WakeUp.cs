using Torc.Base;

namespace Torc.Platform.Sockets;

/// <summary>
/// An event that wakes one thread, which can wait for it alone or together with sockets. Repeated signals cause a
/// single wake-up. Finalizers release its resources, so it is safe to signal after the thread has ended.
/// </summary>
internal abstract class WakeUp
{
    internal static WakeUp Create() => PortableMode.IsOn ? SocketWakeUp.Open() : new EventFdWakeUp();

    /// <summary>Signals the event. Thread-safe.</summary>
    internal abstract void Set();

    /// <summary>Resets the event.</summary>
    internal abstract void Clear();

    /// <summary>Waits until the event is signaled or the timeout expires, and resets the event.</summary>
    internal abstract void Wait(int timeoutMs);
}
