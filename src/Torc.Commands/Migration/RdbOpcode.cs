using Torc.Commands.Dumps;

namespace Torc.Commands.Migration;

/// <summary>The first byte of an item in an RDB file, unless it is the <see cref="DumpType"/> of a key.</summary>
internal enum RdbOpcode : byte
{
    /// <summary>In Redis, a module's data about the next key. In Valkey, a slot migration in progress.</summary>
    KeyMetadata = 243,
    SlotSizes = 244,
    Function = 245,
    PreviewFunction = 246,
    ModuleData = 247,
    IdleTime = 248,
    Frequency = 249,
    Auxiliary = 250,
    DatabaseSizes = 251,
    ExpiryMs = 252,
    ExpirySeconds = 253,
    SelectDatabase = 254,
    End = 255,
}
