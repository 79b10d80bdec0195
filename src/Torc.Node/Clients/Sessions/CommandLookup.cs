using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Sessions;

/// <summary>
/// Looks up a session's commands by name. It caches the last one, because clients usually repeat a command.
/// </summary>
internal sealed class CommandLookup(CommandTable table)
{
    private const int NameBytesMax = 16;
    private readonly byte[] _name = new byte[NameBytesMax];
    private CommandSpec? _last;
    private int _length;

    /// <summary>
    /// The restricted command set of the connection's port, or null if every command is available. Set it before the
    /// first lookup.
    /// </summary>
    internal IPortCommands? PortCommands { get; set; }

    internal CommandSpec? Find(ReadOnlySpan<byte> name)
    {
        if (_last is not null && name.SequenceEqual(_name.AsSpan(0, _length)))
            return _last;
        CommandSpec? spec = table.Find(name);
        if (PortCommands is not null && spec is not null)
            spec = PortCommands.Resolve(spec);
        if (spec is not null && name.Length <= NameBytesMax)
        {
            _last = spec;
            _length = name.Length;
            name.CopyTo(_name);
        }
        return spec;
    }
}
