namespace Torc.Protocols.Memcached;

/// <summary>
/// The commands of memcached's binary protocol. A quiet read gets no response on a miss, and a quiet write gets none on
/// success.
/// </summary>
public enum BinaryOpcode : byte
{
    Get = 0x00,
    Set = 0x01,
    Add = 0x02,
    Replace = 0x03,
    Delete = 0x04,
    Increment = 0x05,
    Decrement = 0x06,
    Quit = 0x07,
    Flush = 0x08,
    GetQuiet = 0x09,
    NoOperation = 0x0A,
    Version = 0x0B,
    GetKey = 0x0C,
    GetKeyQuiet = 0x0D,
    Append = 0x0E,
    Prepend = 0x0F,
    Stat = 0x10,
    SetQuiet = 0x11,
    AddQuiet = 0x12,
    ReplaceQuiet = 0x13,
    DeleteQuiet = 0x14,
    IncrementQuiet = 0x15,
    DecrementQuiet = 0x16,
    QuitQuiet = 0x17,
    FlushQuiet = 0x18,
    AppendQuiet = 0x19,
    PrependQuiet = 0x1A,
    Verbosity = 0x1B,
    Touch = 0x1C,
    GetAndTouch = 0x1D,
    GetAndTouchQuiet = 0x1E,
    SaslMechanisms = 0x20,
    SaslStart = 0x21,
    SaslStep = 0x22,
    GetKeyAndTouch = 0x23,
    GetKeyAndTouchQuiet = 0x24,
}
