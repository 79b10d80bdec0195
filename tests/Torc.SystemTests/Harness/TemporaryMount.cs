namespace Torc.SystemTests.Harness;

/// <summary>
/// A small tmpfs for disk-full tests, which is unmounted on disposal. Requires <see cref="Need.Mount"/>.
/// </summary>
internal sealed class TemporaryMount : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    internal TemporaryMount(string size) =>
        Tool.Run("mount", "-t", "tmpfs", "-o", $"size={size}", "tmpfs", _directory.Path).ShouldSucceed();

    /// <summary>Returns the full path of an entry in the file system.</summary>
    internal string Sub(string name) => _directory.Sub(name);

    public void Dispose()
    {
        Tool.Run("umount", "-l", _directory.Path);
        _directory.Dispose();
    }
}
