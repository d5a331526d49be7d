"""Earlier generations of models. They are imported only when a style or a stored run asks for one."""
