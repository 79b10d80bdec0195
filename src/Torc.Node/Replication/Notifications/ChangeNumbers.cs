namespace Torc.Node.Replication.Notifications;

/// <summary>
/// Gives each stored change a sequence number while clients use CLIENT TRACKING. A change is numbered in the step that
/// stores it, so a command that starts when <see cref="Last"/> has reached that number sees this change or a later one.
/// </summary>
internal sealed class ChangeNumbers
{
    private long _last;

    public long Last => Interlocked.Read(ref _last);

    public long Next() => Interlocked.Increment(ref _last);
}
