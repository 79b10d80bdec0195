using Torc.Platform.Encryption;
using Torc.Storage.Disk;

namespace Torc.Tests.Platform.Encryption;

/// <summary>
/// Creates encryption keys and encrypted disks for tests. Key number n is the byte n repeated 32 times.
/// </summary>
internal static class TestKeys
{
    /// <summary>Stands for the line <c>none</c> in a key file, which turns encryption off.</summary>
    public const int None = 0;

    public static string Text(int key) =>
        key == None ? KeyRing.NoKey : string.Concat(Enumerable.Repeat($"{key:x2}", EncryptionKey.Bytes));

    public static KeyRing Ring(params int[] keys) => KeyRing.Parse(string.Join('\n', keys.Select(Text)), "the test");

    public static string Id(int key) => Ring(key).Current!.Id;

    public static EncryptedDisk EncryptedWith(this IDisk disk, params int[] keys) => new(disk, Ring(keys), "shard");

    /// <summary>Reads a file as Latin-1 text, with one character per byte.</summary>
    public static string Content(this IDisk disk, string name)
    {
        using IDiskFile file = disk.Open(name);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes).ShouldBe(DiskOutcome.Done);
        return System.Text.Encoding.Latin1.GetString(bytes);
    }
}
